import { checkUnits } from "../actions.js";
import type { Releases } from "../calls/releases.js";
import type { CheckAnswer, CheckOptions, Costs, Decision } from "../types.js";
import { release } from "./slots.js";

/**
 * An estimate that waits for the real cost. It holds no resources: if it is never settled, the estimate stays spent and drains
 * like any other units, and slots expire.
 */
export interface Reservation {
  /**
   * Charges or refunds the difference between the units used and the estimate, in the period of the reservation. Releases its slots.
   *
   * It does nothing if the reservation was not allowed or `settle` has run before. That includes a run that threw an
   * AwayError, because a node may have processed its call.
   *
   * If the reservation is `away`, it charges all units used. If it is `degraded` without `taken`, weir may not have counted
   * the estimate, so it charges an excess but refunds nothing.
   *
   * If `used` is invalid, as after an aborted stream, it releases the slots and throws a TypeError. The estimate stays spent.
   */
  settle(used: number): Promise<void>;
}

/** Like a {@link Reservation}, for several costs. */
export interface CostsReservation<Name extends string = string> {
  /** Sends one charge for the costs above their estimates, and one refund for those below. A missing cost stays as estimated. */
  settle(used: Partial<Costs<Name>>): Promise<void>;
}

type Fields = Omit<CheckOptions, "mode">;

/** Takes the estimates, and returns the answer with a `settle` that passes the differences to `send`. */
export async function reserveCosts<Answer extends Decision | CheckAnswer>(
  estimates: Costs,
  take: (costs: Costs) => Promise<Answer>,
  send: (fields: Fields, costs?: Costs) => Promise<unknown>,
  releases: Releases,
): Promise<Answer & CostsReservation> {
  const reserved = new Map<string, number>();
  for (const [name, units] of Object.entries(estimates)) {
    checkUnits(`estimate.${name}`, units);
    reserved.set(name, units || 1); // even a bucket in debt allows a cost of 0
  }
  const answer = await take(Object.fromEntries(reserved));
  let settled = false;
  const settle = async (used: Partial<Costs>) => {
    try {
      checkUsed(used, reserved);
    } catch (error) {
      await release(answer, send, releases);
      throw error;
    }
    if (!answer.allowed || settled) return;
    settled = true;
    const charges: Record<string, number> = {};
    const refunds: Record<string, number> = {};
    for (const [name, estimate] of reserved) {
      const excess = (used[name] ?? estimate) - (answer.away ? 0 : estimate);
      if (excess > 0) charges[name] = excess;
      else if (excess < 0 && (!answer.degraded || answer.taken)) refunds[name] = -excess;
    }
    const errors: unknown[] = [];
    for (const [action, costs] of [["charge", charges], ["refund", refunds]] as const) {
      if (Object.keys(costs).length > 0) await send({ action, reserved_at: answer.reserved_at }, costs).catch((error) => errors.push(error));
    }
    await release(answer, send, releases);
    if (errors.length > 0) throw errors[0];
  };
  return { ...answer, settle };
}

function checkUsed(used: Partial<Costs>, reserved: ReadonlyMap<string, number>): void {
  if (typeof used !== "object" || !used) throw new TypeError("used: must be an object of costs, like the estimate");
  for (const [name, units] of Object.entries(used)) {
    if (!reserved.has(name)) throw new TypeError(`used.${name}: has no estimate; reserve 0 if it is unknown`);
    if (units !== undefined) checkUnits(`used.${name}`, units);
  }
}

/** Like `reserveCosts`, for a single cost. */
export async function reserve<Answer extends Decision | CheckAnswer>(
  estimate: number,
  take: (cost: number) => Promise<Answer>,
  send: (fields: Fields, cost?: number) => Promise<unknown>,
  releases: Releases,
): Promise<Answer & Reservation> {
  checkUnits("estimate", estimate);
  const reservation = await reserveCosts(
    { cost: estimate },
    ({ cost }) => take(cost!),
    (fields, costs) => send(fields, costs?.cost),
    releases,
  );
  const settle = async (used: number) => {
    try {
      checkUnits("used", used);
    } catch (error) {
      await release(reservation, send, releases);
      throw error;
    }
    await reservation.settle({ cost: used });
  };
  return { ...reservation, settle };
}
