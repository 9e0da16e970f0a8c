// Lets the middleware and the stores work with clusters of older releases.
import { RequestError } from "../errors.js";

/** Milliseconds after which a feature that the cluster lacked is tried again. */
const retryTime = 10_000;

/** Remembers whether the cluster lacks a feature. */
export class Feature {
  readonly #field: RegExp;
  #retryAt = 0;

  /** @param field - matches the fields that older nodes do not know */
  constructor(field: RegExp) {
    this.#field = field;
  }

  /** Whether the cluster has lately rejected the feature. */
  get isMissing(): boolean {
    return this.#retryAt > 0 && performance.now() < this.#retryAt;
  }

  /** Reports whether the error shows that the cluster lacks the feature, and remembers that. Such a request has spent nothing. */
  noteMissing(error: unknown): boolean {
    if (!(error instanceof RequestError)) return false;
    const { field = "", detail } = error.problem;
    const missing = detail === "unknown member" ? this.#field.test(field) : Boolean(detail?.endsWith("upgrade it first"));
    if (missing) this.#retryAt = performance.now() + retryTime;
    return missing;
  }
}
