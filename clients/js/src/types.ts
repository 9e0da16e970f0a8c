/**
 * The requests and answers of weir's API. Members have the same names as in JSON, in snake_case. docs/api.md explains them.
 */

/** The sender of a request. Without an `account`, weir counts by address. */
export interface Caller {
  account?: string;
  /** How the account is authenticated. Each kind has separate limits. The default is `session`. */
  credential?: "session" | "bot" | "bearer" | "admin_api_key";
  /** The application that a `bearer` token belongs to. */
  application?: string;
  /** Whether the account is a bot. By default this is true if the credential is `bot`. */
  bot?: boolean;
  flags?: readonly string[];
  /** The client's address. */
  ip?: string;
}

/** A {@link Caller} whose credential may also be one of the policy's `credentials`. */
export interface ApiCaller extends Omit<Caller, "credential"> {
  credential?: Caller["credential"] | (string & {});
}

/** Units by name, for buckets with `counts: costs.NAME`. */
export type Costs<Name extends string = string> = Readonly<Record<Name, number>>;

/** How a policy in test mode treats a request. Without `enforce` it enforces no limit. */
export interface Test {
  enforce?: boolean;
  global_limit?: number;
}

/**
 * What to do with buckets: spend units if there is room, get that answer but spend nothing, spend units that were already used,
 * give units back, or empty the buckets.
 */
export type Action = "take" | "peek" | "charge" | "refund" | "reset";

/** An {@link Action}, or one that extends or frees slots. */
export type ApiAction = Action | "renew" | "release";

/** What the answer to a take has for later actions. Send it back with them. */
export interface Receipt {
  /** For `charge` and `refund`, which then count in the period of the take. */
  reserved_at?: string;
  /** For `renew` and `release`. */
  hold?: string;
}

/** Optional members of a request. */
export interface Details {
  /** Values from the path or elsewhere. Buckets with a placeholder or with `params.NAME` in their key count each separately. */
  params?: Readonly<Record<string, string>>;
  /** Conditions that are true, for buckets that a route declares as `name?condition`. */
  when?: readonly string[];
  /** The e-mail address that the request concerns, for buckets that are `keyed_by: email`. */
  email?: string;
  /** The default is `take`. */
  action?: Action;
  /** Units for buckets with `counts: cost`. Without it, `charge` and `refund` change only the other buckets. */
  cost?: number;
  /** A `charge` or `refund` changes only the buckets that count these entries. */
  costs?: Costs;
  /** The day from 1 to 31 on which the customer's monthly periods start. */
  billing_day?: number;
  /** The caller's own limits by bucket name or `global`. 0 is a ban. */
  limits?: Readonly<Record<string, number>>;
  /** With `all`, a refused request spends nothing. By default, units spent before the refusal stay spent. */
  mode?: "all";
  /** Whether the caller obeys a `delay`, so that it may line up in windows with `wait`. The middleware and `Client.wait` set it. */
  can_wait?: boolean;
  /** Marks a CORS preflight. Without an account, it skips the quotas with `report`, and the buckets whose key it lacks. */
  preflight?: boolean;
  /** For operators: in reported buckets, a take without flags and limits has those that were last used. */
  known?: boolean;
  /** The account's language. A refusal's message is in this language. */
  locale?: string;
  accept_language?: string;
  test?: Test;
}

/** A request to the API, with its `route` as in the policy, or with the `buckets` to use. */
export type DecideRequest = Details & { caller: Caller } & (
    | { route: string; buckets?: never }
    | { buckets: readonly string[]; route?: never }
  );

/**
 * Any request to the API. Unlike a {@link DecideRequest} it may lack the `caller`, and may have a `method` and a percent-encoded
 * `path`, for which the node finds the route. With `undo`, a refund gives back what a take of the request spends in those buckets.
 * `receipts` has the `receipt` of each, in the same order.
 */
export type ApiRequest = Omit<Details, "action"> & Receipt & { action?: ApiAction; caller?: ApiCaller; undo?: readonly string[]; receipts?: readonly string[] } & {
  /** The place of a request that waits for a slot. The client sets it, so leave it out. */
  place?: string;
  /** The seconds since the first ask of a request with a `place`. The client sets it, too. */
  waited?: number;
} & (
    | { route: string; buckets?: never }
    | { buckets: readonly string[]; route?: never }
    | { method: string; path: string; route?: never; buckets?: never }
  );

/** The result of one bucket, or of one rule of an allowance. Delays are in seconds. */
export interface Bucket {
  bucket: string;
  allowed: boolean;
  limit: number;
  remaining: number;
  /** Until it admits another request. */
  retry_after: number;
  /** Until the bucket is empty. */
  reset_after: number;
  /** Whole units beyond the limit, if there are any. */
  debt?: number;
  /** The count of a period or of a fixed or rolling span, or the occupied slots. */
  used?: number;
  /** `false` if the policy only tests this limit and does not refuse requests because of it. */
  enforced?: false;
  /** Set if the cost is above the limit, so that waiting does not help. */
  never?: true;
}

/**
 * Why a request is refused: its bucket or the global one is exhausted, an operator has blocked the caller, the caller has
 * no usable address and needs one, a node has no room for the bucket, or no node could decide.
 *
 * A refusal by slots has the reason `concurrency`. The type omits it, so that exhaustive switches of programs without slots
 * compile; compare `String(reason)`.
 */
export type Reason = "bucket" | "global" | "blocked" | "no_identity" | "full" | "unreachable";

interface Answer extends Receipt {
  /** Headers for the API's response, whether the request is allowed or refused. */
  headers: Record<string, string>;
  /**
   * What else the API must do. With `revoke_session` it revokes the session's token before it writes the refusal.
   * `notify:monthly:80`, also in an allowed decision, says that the request took that bucket to a threshold.
   */
  effects: string[];
  /** Whether a failure among the nodes may have affected the decision. */
  degraded: boolean;
  /** Set on a degraded take if all its units were taken nevertheless, so that a refund is safe. */
  taken?: true;
  /** Seconds until the first of the slots expires. */
  hold_for?: number;
  /** The results of the buckets or rules, up to the refusal in the answer. */
  buckets: Bucket[];
  /** Set if no node answered. Then the decision follows `whenAway` or `fallback`, and weir has counted nothing. */
  away?: true;
  /** The buckets with `refund_on` in which an allowed take has spent units. */
  refundable?: Refundable[];
}

/** A bucket to which the middleware gives a request's units back if the application answers with one of the `statuses`. */
export interface Refundable {
  bucket: string;
  /** Such as `404` or `5xx`. `handler` matches no status. */
  statuses: string[];
  /** Seconds until the units have returned by themselves. A period has none. */
  within?: number;
  /** An opaque record of the take, for the `receipts` of its refund. */
  receipt?: string;
}

/** The request may go ahead. */
export interface Allowed extends Answer {
  allowed: true;
  /** Seconds until the request's turn, if it has `can_wait` and must wait. */
  delay?: number;
}

/** The request may not go ahead. Answer it with `status`, `headers` and `body`. */
export interface Refused extends Answer {
  allowed: false;
  /** Missing only if the middleware refuses a malformed path. */
  reason?: Reason;
  /** From 400 to 599. */
  status: number;
  /** With `response.refusal.body` in the policy it is any JSON, or a string of plain text; cast it to that type. */
  body: RefusalBody;
}

/** The body of a refusal. The optional members depend on the limit. */
export interface RefusalBody {
  code: string;
  message: string;
  global?: boolean;
  /** Seconds. */
  retry_after?: number;
  resend_available_in?: number;
  errors?: { path: string; message: string; code: string }[];
}

/** The answer about a request: `allowed` is true or false. */
export type Decision = Allowed | Refused;

/** Owns a request from its decision to its end. It refunds each bucket at most once, and does not throw for an outage. */
export interface Permit {
  readonly decision: Decision;
  /**
   * Gives the request's units back to these buckets, which need `refund_on`, and reports whether a node has answered a refund.
   * It gives nothing once the visitor has left, or the permit has ended. The end waits for it, even if you do not.
   */
  refund(...buckets: string[]): Promise<boolean>;
  /** Ends the permit: refunds the buckets that list this HTTP status, and releases the slots. Only the first status counts. */
  finish(status: number): Promise<void>;
}

/** The reason why weir rejected a request as invalid (RFC 9457). */
export interface Problem {
  type: string;
  title: string;
  status: number;
  detail: string;
  /** The invalid member, such as `caller.credential`. */
  field?: string;
}

/** What an operation concerns. Weir ignores members that its rules do not need. */
export interface Subject {
  account?: string;
  email?: string;
  ip?: string;
  ticket?: string;
  channel?: string;
  guild?: string;
  message?: string;
  reporter?: string;
  phone?: string;
  code?: string;
  /** `false` if the value stays the same. Rules that count only changes then take nothing. */
  changed?: boolean;
  /** The form field to name in a refusal, if the operation has two. */
  path?: string;
  /** Slow mode: seconds between two messages. */
  interval?: number;
  bot?: boolean;
  bypass?: boolean;
  guild_channel?: boolean;
}

/** A request about a limit inside a handler. */
export interface AllowanceRequest {
  /** The default is `take`. */
  action?: "take" | "peek" | "succeed" | "fail" | "issue" | "impose" | "reset";
  subject: Subject;
  /** For rules with `params.NAME` in their key. */
  params?: Readonly<Record<string, string>>;
  /** For `impose`, such as `45s`. */
  delay?: string;
  locale?: string;
  accept_language?: string;
  test?: Test;
}

/** The answer about a limit inside a handler. The three members below are set only by a `peek` at slow mode. */
export type AllowanceDecision = Decision & {
  /** Seconds. */
  retry_after?: number;
  next_allowed_at?: string | null;
  can_bypass?: boolean;
};

/** A limit that is not in the policy. */
export interface Check {
  key: string;
  /** 0 is a ban. */
  limit: number;
  /** Such as `500ms`, `10s`, `1h30m` or `7d`. */
  window: string;
  /** Units to take, charge or refund. The default is 1. */
  cost?: number;
  /** One node keeps all buckets of a group, so that a call needs only that node. */
  group?: string;
}

/** A {@link Check}, or one that counts in calendar periods, or one that limits concurrent requests. */
export type ApiCheck = Omit<Check, "window"> & (
    | { window: string; period?: never; hold?: never }
    | { period: string; zone?: string; starts?: string | number; window?: never; hold?: never }
    | { hold: string; window?: never; period?: never }
  );

/** What a check with a `window` may also have. */
export interface Pace {
  /** Units that an empty bucket admits at once. The default is `limit`. */
  burst?: number;
  /** How long a take may wait for its turn, such as `30s`. Repeat it in charges and refunds. */
  wait?: string;
  /** In a `charge`: for how long the bucket gives no new turn. */
  pause?: string;
}

/**
 * Any check. A `fixed` count lasts that long from its first unit, and in a `charge`, `ends_in` sets its end anew. A `rolling` one
 * never admits more than its limit in any such span. Without a span, a `peek`, `refund` or `reset` means the key's fixed count.
 */
export type AnyCheck = Omit<Check, "window"> & {
  /**
   * Shuts the key out for so long once it exceeds the limit, such as `15m`, or up to 8 durations for repeats. Repeat it in every
   * call but a `reset`: a check without it ignores the block.
   */
  block_for?: string | readonly string[];
} & (
    | (ApiCheck & Pace & { fixed?: never; rolling?: never })
    | { fixed?: string; ends_in?: string; window?: never; period?: never; hold?: never; rolling?: never }
    | { rolling: string; window?: never; period?: never; hold?: never; fixed?: never }
  );

/** How to wait for a turn. */
export interface WaitOptions {
  /** Ends the wait: the method throws the signal's reason. A turn that was already taken is lost. */
  signal?: AbortSignal | undefined;
}

/** How to wait for a turn in checks. */
export interface TurnOptions extends WaitOptions {
  /**
   * If the turn comes during a `pause`, takes the windows again, within what is left of their `wait`. Periods count only once, and
   * stay spent if that is refused.
   */
  requeue?: boolean | undefined;
}

/** What to do with several checks. */
export interface CheckOptions extends Receipt {
  /** The default is `take`. */
  action?: ApiAction;
  /** With `all` (the default), no check takes units if one is refused. With `each`, the others still take theirs. */
  mode?: "all" | "each";
}

/** The result of one check. Delays are in seconds. */
export interface Checked {
  allowed: boolean;
  limit: number;
  remaining: number;
  retry_after: number;
  reset_after: number;
  /** Whole units beyond the limit, if there are any. */
  debt?: number;
  /** The count of a period or of a fixed or rolling span, or the occupied slots. */
  used?: number;
  /** Whether the cost is above the limit, so that waiting does not help. */
  never: boolean;
}

/** The result of several checks. */
export interface CheckAnswer extends Receipt {
  /** Whether all checks were allowed. */
  allowed: boolean;
  /** Set if they were not. */
  reason?: Reason;
  /** Seconds until the turn, if the checks have `wait` and the caller must wait. */
  delay?: number;
  degraded: boolean;
  /** Set on a degraded take if all its units were taken nevertheless, so that a refund is safe. */
  taken?: true;
  /** Seconds until the first of the slots expires. */
  hold_for?: number;
  /** In the order of the request. */
  checks: Checked[];
  /** Set if no node answered. Then `allowed` follows `whenAway`, and nothing was counted. */
  away?: true;
}
