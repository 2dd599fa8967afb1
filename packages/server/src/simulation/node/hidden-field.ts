/**
 * Reads a field that Node.js keeps under a private symbol, which is found by its description. The simulated network
 * needs a few such internals of sockets and HTTP. Throws if this version of Node.js does not have the field.
 */
export function hiddenField(owner: object, description: string): unknown {
  const key = Object.getOwnPropertySymbols(owner).find((symbol) => symbol.description === description)
  if (key !== undefined) return Reflect.get(owner, key)
  throw new Error(
    `cannot simulate the network on Node.js ${process.version}: ${owner.constructor.name} has no "${description}". Upgrade Synod`,
  )
}
