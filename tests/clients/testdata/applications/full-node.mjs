// Asks the full nodes in its argument, as onFullNodes in full_node_test.go says.
import { Client, RefusedError } from "weir-client";

const weir = new Client({ nodes: process.argv[2].split(","), whenAway: "closed", timeout: 60e3 });
const caller = { ip: "203.0.113.7" };
let exact = 0;

/** @param {{ allowed: boolean, degraded?: boolean }} decision */
function passes(decision) {
  if (!decision.degraded) exact++;
  return decision.allowed;
}

/** @param {boolean} isRight */
async function logIn(isRight) {
  try {
    return await weir.withPermit(
      { route: "POST /login", caller },
      async (permit) => passes(permit.decision) && (!isRight || (await permit.refund("logins"))),
    );
  } catch (error) {
    if (!(error instanceof RefusedError)) throw error;
    return passes(error.decision);
  }
}

async function guess() {
  const passed = await logIn(false);
  await logIn(true);
  return passed;
}

async function reserve() {
  const reservation = await weir.reserve({ buckets: ["tokens"], caller }, 500);
  await reservation.settle(10);
  return passes(reservation);
}

/** @param {"fail" | "succeed"} action */
async function attempt(action) {
  if (!passes(await weir.allowance("log_in", { subject: caller }))) return false;
  await weir.allowance("log_in", { action, subject: caller });
  return true;
}

/** @param {() => Promise<boolean>} ask */
async function passesOf60(ask) {
  let passed = 0;
  for (let i = 0; i < 60; i++) if (await ask()) passed++;
  return passed;
}

const logins = await passesOf60(() => logIn(true));
const guesses = await passesOf60(guess);
const reservations = await passesOf60(reserve);
const successes = await passesOf60(async () => (await attempt("fail")) && attempt("succeed"));
console.log(`logins=${logins} guesses=${guesses} reservations=${reservations} successes=${successes} exact=${exact}`);
