/// <reference types="node" />
import { AsyncResource } from "node:async_hooks";
import type { Detach } from "./connect.js";

const atImport = new AsyncResource("weir");

/** Runs work in the context in which this package was loaded. */
export const detach: Detach = (work) => atImport.runInAsyncScope(work);
