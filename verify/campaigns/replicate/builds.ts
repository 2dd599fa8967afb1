import { choose, seeded, type RandomState } from 'synod/internal/core'
import { hashOf } from 'synod/internal/machine'
import { Draws, within } from 'synod/internal/simulator'
import type { Checks } from './checks.ts'
import type { Edition } from './ledger-commands.ts'
import { convertedToCollections, onCollections, onImmutableState, onSqlite } from './ledger-machines.ts'
import type { LedgerMachine } from './ledger-machines.ts'
import type { Plan } from './plan.ts'

/** The time of a slow command, in milliseconds. The election timeout is 150. */
const slowMs = { min: 400, max: 1200 }
/** Enough for each slow command. It is low because followers may wait this long for a leader that is cut off. */
export const commandTimeLimit = 2000

/** Makes the code for each deployment. The members start with round 0, and get each later round one after another. */
export class Builds {
  readonly lastRound: number
  /** While this is set, the schemas refuse some inputs that they have accepted before. */
  refusesSomeInputs = true
  private readonly plan: Pick<Plan, 'seed' | 'change' | 'storage'>
  private readonly checks: Pick<Checks, 'count'>
  private readonly blockMember: (milliseconds: number) => void
  private readonly stream: RandomState
  /** The IDs of the requests that a leader has run. */
  private readonly executed = new Set<string>()
  private count = 0
  private executions = 0

  /** `blockMember` blocks the member that is running a command. */
  constructor(
    plan: Pick<Plan, 'seed' | 'change' | 'storage'>,
    checks: Pick<Checks, 'count'>,
    blockMember: (milliseconds: number) => void,
  ) {
    this.plan = plan
    this.checks = checks
    this.blockMember = blockMember
    this.stream = new Draws(plan.seed).for('inputs')
    this.lastRound = plan.change === 'option' ? 3 : 2
  }

  next(round: number): LedgerMachine {
    const build = this.plan.storage === 'sqlite' ? onSqlite : onCollections

    switch (this.plan.change) {
      case 'code':
        return build(this.uniqueCode(round < 2 ? 1 : 2))
      case 'option':
        return build(this.deterministicCode(round % 2 === 0 ? 'all' : this.onLeader))
      case 'adoption':
        return build(round === 2 ? this.uniqueCode(1) : this.deterministicCode(round === 0 ? 'all' : this.onLeader))
      case 'conversion': {
        const immutable = onImmutableState(this.deterministicCode('all'))
        return round === 0 ? immutable : convertedToCollections(this.uniqueCode(2), immutable)
      }
    }
  }

  /** Half of the seeds ask for the leader with the option, and the others by leaving it out. */
  private get onLeader(): Edition['execution'] {
    return this.plan.seed % 2 === 0 ? 'leader' : 'default'
  }

  /** Code for the leader alone: no two builds are alike, and no two executions of a command. */
  private uniqueCode(version: Edition['version']): Edition {
    this.count++
    const name = `build ${this.count}`
    const nextMark = (id: string): string => {
      if (this.executed.has(id)) this.checks.count('commands that ran again')
      this.executed.add(id)
      this.executions++
      return `${name}, execution ${this.executions}`
    }

    const hasExtra = version === 2 || this.count % 2 === 0
    // The migration drops the table, so all builds of version 2 must lack it.
    const hasExtraTable = version === 1 && this.count % 3 === 0
    return {
      ...this.deterministicCode(this.onLeader),
      name,
      version,
      hasExtra,
      hasExtraTable,
      catchesOverflows: true,
      nextMark,
    }
  }

  /** Code that may run on every member. */
  private deterministicCode(execution: Edition['execution']): Edition {
    return {
      name: 'the deterministic build',
      version: 1,
      execution,
      hasExtra: true,
      hasExtraTable: false,
      // On every member, only collections behave alike wherever a write is interrupted.
      catchesOverflows: this.plan.storage === 'collections',
      nextMark: (_, { random }) => String(random()),
      block: (id) => {
        // On every member, a slow command would also delay each replay, and leave the run little time for anything else.
        if (execution !== 'all') this.blockMember(within(seeded(hashOf(0, id)), slowMs.min, slowMs.max))
      },
      acceptsInput: () => !this.refusesSomeInputs || choose(this.stream, 8) > 0,
    }
  }
}
