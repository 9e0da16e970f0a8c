export type { Fallback } from "./calls/fallback.js";
export { Client, type ClientOptions } from "./client.js";
export { AwayError, RefusedError, RequestError, SetupError } from "./errors.js";
export type { CostsReservation, Reservation } from "./permit/reserve.js";
export type { Release } from "./permit/slots.js";
export type * from "./types.js";
