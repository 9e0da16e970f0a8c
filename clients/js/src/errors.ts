import type { Problem, Refused } from "./types.js";

/** Weir rejected a request as invalid, or the token, and took no units. A retry does not help. */
export class RequestError extends Error {
  override readonly name = "RequestError";
  /**
   * Weir's explanation. Its `status` is from 400 to 499. The error itself has no `status`, because Express would send it to
   * the API's client, although the fault is in the API.
   */
  readonly problem: Problem;

  constructor(problem: Problem) {
    super(problem.field === undefined ? problem.detail : `${problem.field}: ${problem.detail}`);
    this.problem = problem;
  }
}

/** `Client.withPermit` got a refusal, so the work has not run. The message names the wait but no bucket, so visitors may see it. */
export class RefusedError extends Error {
  override readonly name = "RefusedError";
  readonly decision: Refused;

  constructor(decision: Refused) {
    const wait = Number(decision.headers["Retry-After"]);
    super(`The rate limiter has refused this request.${wait > 0 ? ` Try again in ${wait} s.` : ""}`);
    this.decision = decision;
  }
}

/** No node answered in time. The message contains the reason for each node that was tried. */
export class AwayError extends Error {
  override readonly name = "AwayError";
}

/** `Client.verify` found a mistake in the set-up. The message has a line for each node that failed, with cause and remedy. */
export class SetupError extends Error {
  override readonly name = "SetupError";
}
