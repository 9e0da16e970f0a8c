// What proves that no node has processed a call. Only then may a charge or refund be sent again.
import type { Response } from "./connect.js";

/** No node processed the call. */
export class NotProcessed extends Error {}

/** The details with which nodes turn a call away. A proxy may send the same status and type after forwarding it. */
const details = new Set([
  "this node is not ready to decide",
  "too many connections",
  "too many long bodies at once",
  "the request did not arrive in time",
]);

/** Returns the node's reason if it turned the call away. */
export function turnedAway({ status, type, text }: Response): string | undefined {
  if ((status !== 503 && status !== 408) || !type?.startsWith("application/problem+json")) return undefined;
  try {
    const { detail, field } = JSON.parse(text);
    const lacksNamespace = status === 503 && field === "namespace";
    return lacksNamespace || details.has(detail) ? detail : undefined;
  } catch {
    return undefined;
  }
}

/** An error of Node's HTTP client, or of a `fetch`, which hides the reason in the cause. */
interface NetworkError extends Error {
  code?: string;
  syscall?: string;
  cause?: NetworkError;
}

/** The codes of errors that occur only before there is a connection. */
const unconnected = new Set(["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"]);

/** Throws an error with the reason why a call failed. */
export function explain(error: NetworkError): never {
  if (error instanceof NotProcessed) throw error;
  const { code, message = error.message, syscall } = error.cause ?? error;
  const reason = code ?? message;
  throw unconnected.has(reason) || syscall === "connect" || syscall === "getaddrinfo" ? new NotProcessed(reason) : new Error(reason);
}
