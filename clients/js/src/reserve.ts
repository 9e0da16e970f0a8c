import { checkUnits } from "./actions.js";
import type { CheckAnswer, Decision } from "./types.js";

/**
 * An estimate that waits for the real cost. It holds no resources: if it is never settled, the estimate stays spent and drains
 * like any other units.
 */
export interface Reservation {
  /**
   * Charges or refunds the difference between the units used and the estimate.
   *
   * It does nothing if the reservation was not allowed or `settle` has run before. That includes a run that threw an
   * AwayError, because a node may have processed its call.
   *
   * If the reservation is `away`, it charges all units used. If it is only `degraded`, weir may not have counted the estimate,
   * so it charges an excess but refunds nothing.
   */
  settle(used: number): Promise<void>;
}

/** Takes the estimate, and returns the answer with a `settle` that passes the difference to `send`. */
export async function reserve<Answer extends Decision | CheckAnswer>(
  estimate: number,
  take: (cost: number) => Promise<Answer>,
  send: (action: "charge" | "refund", cost: number) => Promise<unknown>,
): Promise<Answer & Reservation> {
  checkUnits("estimate", estimate);
  estimate ||= 1; // even a bucket in debt allows a cost of 0
  const answer = await take(estimate);
  const taken = answer.away ? 0 : estimate;
  let settled = false;
  const settle = async (used: number) => {
    checkUnits("used", used);
    if (!answer.allowed || settled) return;
    settled = true;
    if (used > taken) await send("charge", used - taken);
    else if (used < taken && !answer.degraded) await send("refund", taken - used);
  };
  return { ...answer, settle };
}
