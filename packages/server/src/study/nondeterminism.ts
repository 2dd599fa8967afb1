/**
 * A simulated run must be repeatable, so a user's protocol may not call these functions. Each entry says where the
 * function is (`owner[key]`), its `name` for the error message, and what to use instead.
 */
const forbiddenFunctions = [
  { owner: Math, key: 'random', name: 'Math.random', alternative: 'a range in env.setTimer, or env.choose' },
  { owner: Date, key: 'now', name: 'Date.now', alternative: 'env.now' },
  { owner: globalThis, key: 'setTimeout', name: 'setTimeout', alternative: 'env.setTimer' },
  { owner: globalThis, key: 'setInterval', name: 'setInterval', alternative: 'env.setTimer' },
] as const

/**
 * Makes the forbidden functions throw the error that `errorFor` creates. `synod explore` and `synod exercise` do this
 * while they run a user's code.
 *
 * Returns a function that puts the originals back. Call it before the next `await`: the functions are global, so any
 * other code that got to run would be affected too.
 */
export function forbidNondeterminism(errorFor: (what: string) => Error): () => void {
  const restores = forbiddenFunctions.map(({ owner, key, name, alternative }) => {
    const original: unknown = Reflect.get(owner, key)
    Reflect.set(owner, key, () => {
      throw errorFor(`called ${name}, which a simulation cannot repeat: use ${alternative}`)
    })
    return () => Reflect.set(owner, key, original)
  })

  return () => {
    for (const restore of restores) restore()
  }
}
