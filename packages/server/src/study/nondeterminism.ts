/** Functions that would keep a run of a user's protocol from repeating: owner, key, name, and what to use instead. */
const forbidden = [
  [Math, 'random', 'Math.random', 'a range in env.setTimer, or env.choose'],
  [Date, 'now', 'Date.now', 'env.now'],
  [globalThis, 'setTimeout', 'setTimeout', 'env.setTimer'],
  [globalThis, 'setInterval', 'setInterval', 'env.setTimer'],
] as const

/**
 * Makes those functions throw the error that `errorFor` creates, while `synod explore` or `synod exercise` runs a
 * user's code. Returns a function that restores them. Call it before the next `await`, or other code would be affected
 * too.
 */
export function forbidNondeterminism(errorFor: (what: string) => Error): () => void {
  const restores = forbidden.map(([owner, key, name, replacement]) => {
    const original: unknown = Reflect.get(owner, key)
    Reflect.set(owner, key, () => {
      throw errorFor(`called ${name}, which a simulation cannot repeat: use ${replacement}`)
    })
    return () => Reflect.set(owner, key, original)
  })

  return () => {
    for (const restore of restores) restore()
  }
}
