// When a released field or method is renamed, programs that use the former name must keep working. The adapters in this
// folder use `formerNames` to give an object both names:
//
//     const addAliases = formerNames({ beats: 'heartbeatRounds' })
//     const state = addAliases({ heartbeatRounds: 3 })
//     state.beats += 1 // `state.heartbeatRounds` is now 4

/** Maps the name that a field or method had in an earlier release to its present name. */
type Names = Readonly<Record<string, string>>

/** `Target`, with each of its renamed members also under the former name. */
export type WithFormerNames<Target, Renamed extends Names> = Target & {
  -readonly [Former in keyof Renamed]: Target[Renamed[Former] & keyof Target]
}

/**
 * Returns a function that adds deprecated aliases to an object. The aliases are accessors that are not enumerable, so
 * they stay out of clones, hashes and JSON, and a protocol's state remains one plain object.
 */
export function formerNames<const Renamed extends Names>(
  renamed: Renamed,
): <Target extends Record<Renamed[keyof Renamed], unknown>>(target: Target) => WithFormerNames<Target, Renamed> {
  const aliases: PropertyDescriptorMap = {}
  for (const [former, present] of Object.entries(renamed)) {
    aliases[former] = {
      get(this: Record<string, unknown>): unknown {
        return this[present]
      },
      set(this: Record<string, unknown>, value: unknown): void {
        this[present] = value
      },
    }
  }

  // The compiler cannot see which properties `defineProperties` adds, hence the cast.
  return (target) => Object.defineProperties(target, aliases) as never
}
