// A simulated run inspects its members periodically. To measure how long something has been true, each inspection
// describes it in a text, called a _fact_, such as "b has synced 17 times". If ten inspections in a row note that same
// text, the fact has the _age_ 10, which shows that b has stopped syncing.

/** The facts of one inspection, with their ages. Each inspection creates a new instance from the previous one. */
export class Facts {
  private readonly context: string
  private readonly ages = new Map<string, number>()
  /** The ages at the previous inspection, or undefined if all facts start again. */
  private readonly earlier: ReadonlyMap<string, number> | undefined

  /**
   * `context` describes the circumstances of the inspection, such as who the voters are. If it differs from that of the
   * `previous` inspection, all facts start again at age 0.
   */
  constructor(context: string, previous: Facts | undefined) {
    this.context = context
    this.earlier = previous?.context === context ? previous.ages : undefined
  }

  /**
   * Records that a fact holds, and returns its age. With `isAging` false, the fact keeps its previous age. That is for
   * times that must not count against a member, because it cannot notice the fact then.
   */
  noteAndAge(fact: string, isAging = true): number {
    const age = (this.earlier?.get(fact) ?? 0) + (isAging ? 1 : 0)
    this.ages.set(fact, age)
    return age
  }
}
