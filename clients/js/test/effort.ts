// $WEIR_TEST_EFFORT says which tests run, as it does for those in Go: see tests/kit/effort.
const effort = process.env.WEIR_TEST_EFFORT ?? "";

/** Whether the tests of the gate run. */
export const gating = ["gate", "full", "soak"].includes(effort);

/** Whether the tests run that repeat another with further cases. */
export const repeating = ["full", "soak"].includes(effort);
