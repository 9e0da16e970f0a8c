// Checks the set-up of a client against each of its nodes.
//
// Only verify can tell an http:// address of a node with TLS from a failing node.
import { AwayError, RequestError, SetupError } from "../errors.js";
import { remedyForFailure, remedyForProblem } from "./mistakes.js";
import type { Nodes } from "./nodes.js";
import { peek, shown } from "./post.js";

/** Throws a SetupError if a node shows a mistake, and otherwise an AwayError if one does not answer. Both name every such node. */
export async function verify(nodes: Nodes): Promise<void> {
  const findings = (await Promise.all(nodes.urls.map((url) => examine(nodes, url)))).filter((finding) => finding !== undefined);
  const message = findings.map(({ text }) => text).join("\n");
  if (findings.some(({ isMistake }) => isMistake)) throw new SetupError(message);
  if (findings.length > 0) throw new AwayError(message);
}

/** Returns what is wrong at one address, if anything. */
async function examine(nodes: Nodes, url: string): Promise<{ text: string; isMistake: boolean } | undefined> {
  const result = await nodes.ask(url, "v1/check", peek);
  const error = "error" in result ? new RequestError(result.error) : result;
  if (!(error instanceof Error)) return undefined;
  const isRejection = error instanceof RequestError && error.problem.status < 500;
  let remedy = isRejection ? remedyForProblem(error.problem) : remedyForFailure(error.message);
  if (isRejection && error.problem.status === 404) remedy ??= "use the address of a node's --http";
  if (!remedy && !isRejection && (await needsTLS(nodes, url, error))) remedy = "the node speaks TLS; use https:// in nodes";
  return { text: `${shown(url)} ${error.message}${remedy ? `: ${remedy}` : ""}`, isMistake: isRejection || Boolean(remedy) };
}

/** Reports whether the address speaks TLS. Such a node closes a plain connection without an answer, as a failing one does. */
async function needsTLS(nodes: Nodes, url: string, { message }: Error): Promise<boolean> {
  const { protocol, port } = new URL(url);
  if (protocol !== "http:" || !port || !/ECONNRESET|UND_ERR_SOCKET/.test(message)) return false;
  const result = await nodes.ask(url.replace("http:", "https:"), "v1/check", peek);
  return !(result instanceof Error) || result instanceof RequestError || /CERT|UNABLE_TO_/.test(result.message);
}
