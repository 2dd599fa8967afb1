/**
 * Makes the named imports of the random functions of `node:crypto` follow the wrappers that a member installs later.
 *
 * Node.js updates such imports in `syncBuiltinESMExports`. Jest ignores that call, and keeps what the module contained
 * when the test file first imported it. So this makes that first import, while the module contains forwarders.
 */
export async function forwardRandomImports(): Promise<void> {
  const crypto = process.getBuiltinModule('node:crypto')
  const names = Object.keys(crypto).filter((name) => name.startsWith('random'))
  const originals = new Map(names.map((name) => [name, Reflect.get(crypto, name) as object]))

  for (const [name, original] of originals) {
    const forwarder: object = new Proxy(original, {
      apply: (target, self, values): unknown => {
        const current: unknown = Reflect.get(crypto, name)
        return Reflect.apply((current === forwarder ? target : current) as () => unknown, self, values)
      },
    })
    Reflect.set(crypto, name, forwarder)
  }

  try {
    await import('node:crypto')
  } finally {
    // A function that is copied from `require('node:crypto')` is not replicated in production, and must not be in a test.
    Object.assign(crypto, Object.fromEntries(originals))
  }
}
