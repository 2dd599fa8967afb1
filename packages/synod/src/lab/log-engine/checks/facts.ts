// A periodic check measures for how long something has been true by describing it as a _fact_, such as "b has synced 17
// times". If ten inspections in a row note that same text, then b has synced nothing for ten inspections.

/** The facts that hold at one inspection, each with the number of consecutive inspections at which it has held. */
export class Facts {
  private readonly context: string
  private readonly ages = new Map<string, number>()
  /** The ages at the previous inspection, or undefined if all facts start again. */
  private readonly earlier: ReadonlyMap<string, number> | undefined

  /** The facts carry on from the `previous` inspection only if the text `context` is the same as it was then. */
  constructor(context: string, previous: Facts | undefined) {
    this.context = context
    this.earlier = previous?.context === context ? previous.ages : undefined
  }

  /**
   * Records that a fact holds, and returns its age: the number of consecutive inspections at which it has held. If
   * `isAging` is false, this inspection is not counted.
   */
  noteAndAge(fact: string, isAging = true): number {
    const age = (this.earlier?.get(fact) ?? 0) + (isAging ? 1 : 0)
    this.ages.set(fact, age)
    return age
  }
}
