import { syncBuiltinESMExports } from 'node:module'

/** Replaces properties of one of Node.js's own objects or modules, on this thread. Returns a function that undoes it. */
export function replace(owner: object, replacements: Readonly<Record<string, unknown>>): () => void {
  const originals = Object.keys(replacements).map((name) => ({
    name,
    descriptor: Object.getOwnPropertyDescriptor(owner, name),
  }))

  // Some of them are read-only, so an assignment would fail.
  for (const [name, value] of Object.entries(replacements))
    Object.defineProperty(owner, name, { value, configurable: true })
  syncBuiltinESMExports()

  return () => {
    for (const { name, descriptor } of originals) {
      if (descriptor === undefined) Reflect.deleteProperty(owner, name)
      else Object.defineProperty(owner, name, descriptor)
    }
    syncBuiltinESMExports()
  }
}
