// An address that ends in /ns/NAME chooses a namespace, which is one of the cluster's policy files. The client appends its
// paths to the address, so only its checks and messages need to know of namespaces.

/** Returns the /ns/NAME/ at the end of a node's URL, if it has one. */
function namespaceOf(url: string): string | undefined {
  return /\/ns\/[^/]+\/$/.exec(url)?.[0];
}

/** Throws a TypeError for addresses of different namespaces, because the count of a request would depend on its node. */
export function checkNamespaces(urls: readonly string[]): void {
  if (new Set(urls.map(namespaceOf)).size > 1) {
    throw new TypeError("nodes: the addresses are in different namespaces; end all with the same /ns/NAME");
  }
}
