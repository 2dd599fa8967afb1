/**
 * Makes `import { randomUUID } from 'node:crypto'` deterministic inside commands, also in a test that runs under Jest.
 *
 * When a member starts, it replaces the random functions of `node:crypto` with wrappers, and asks Node.js to update the
 * named imports (`syncBuiltinESMExports`). Jest ignores that request: its named imports keep whatever the module
 * contained when it was first imported.
 *
 * This function therefore makes that first import itself, at a moment when the module contains _forwarders_. A
 * forwarder looks up the module's current function at each call, and so finds a wrapper that is installed later.
 */
export async function forwardRandomImports(): Promise<void> {
  const crypto = process.getBuiltinModule('node:crypto')
  const names = Object.keys(crypto).filter((name) => name.startsWith('random'))
  const originals = new Map(names.map((name) => [name, Reflect.get(crypto, name) as object]))

  for (const [name, original] of originals) {
    const forwarder: object = new Proxy(original, {
      apply: (_target, self, values): unknown => {
        const current: unknown = Reflect.get(crypto, name)
        // While the forwarder itself is in the module, calling the current function would recurse forever.
        const callee = current === forwarder ? original : current
        return Reflect.apply(callee as () => unknown, self, values)
      },
    })
    Reflect.set(crypto, name, forwarder)
  }

  try {
    await import('node:crypto')
  } finally {
    // Put the originals back, so that only named imports have forwarders. In production, a function that was copied out
    // of `require('node:crypto')` never sees the wrappers, and a test must show the same behavior.
    Object.assign(crypto, Object.fromEntries(originals))
  }
}
