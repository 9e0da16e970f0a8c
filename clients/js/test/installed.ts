// Loads a store as a project with another version of its library would.
import { cpSync, mkdirSync, mkdtempSync, symlinkSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";

/** Imports a module of a copy of this package, for which the name of a library leads to a folder. */
export function importBeside<Module>(module: string, library: string, folder: string): Promise<Module> {
  const copy = mkdtempSync(resolve("build/installed-"));
  cpSync("package.json", `${copy}/package.json`);
  cpSync("dist", `${copy}/dist`, { recursive: true, filter: (path) => !path.endsWith("cjs") && !path.endsWith(".ts") });
  const link = `${copy}/node_modules/${library}`;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(resolve(folder), link);
  return import(pathToFileURL(`${copy}/dist/${module}.js`).href);
}
