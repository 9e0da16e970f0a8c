export { Client, type ClientOptions } from "./client.js";
export { AwayError, RefusedError, RequestError, SetupError } from "./errors.js";
export type { Fallback } from "./fallback.js";
export type { CostsReservation, Reservation } from "./reserve.js";
export type { Release } from "./slots.js";
export type * from "./types.js";
