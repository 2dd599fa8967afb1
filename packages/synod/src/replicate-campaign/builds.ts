import { choose, type RandomState } from '../core/index.ts'
import { Draws } from '../simulator/index.ts'
import type { Checks } from './checks.ts'
import type { Edition } from './ledger-commands.ts'
import { ledgerStorages, type LedgerMachine } from './ledger-machines.ts'
import type { Plan } from './plan.ts'

/** Makes the code for each deployment. The members start with round 0, and get each later round one after another. */
export class Builds {
  readonly lastRound: number = 2
  /** While this is set, the schemas refuse some inputs that they have accepted before. */
  refusesSomeInputs = true
  private readonly plan: Plan
  private readonly checks: Checks
  private readonly stream: RandomState
  /** The IDs of the requests that a leader has run. */
  private readonly executed = new Set<string>()
  private count = 0
  private executions = 0

  constructor(plan: Plan, checks: Checks) {
    this.plan = plan
    this.checks = checks
    this.stream = new Draws(plan.seed).for('inputs')
  }

  next(round: number): LedgerMachine {
    return ledgerStorages[this.plan.storage].build(this.editionOf(round))
  }

  private editionOf(round: number): Edition {
    switch (this.plan.change) {
      case 'code':
        return this.uniqueCode(round < 2 ? 1 : 2)
      case 'option':
        return this.deterministicCode(round === 1 ? 'leader' : 'all')
    }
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
    return { name, version, execution: 'leader', hasExtra, nextMark, acceptsInput: this.acceptsInput }
  }

  /** Code that may run on every member. */
  private deterministicCode(execution: Edition['execution']): Edition {
    return {
      name: 'the deterministic build',
      version: 1,
      execution,
      hasExtra: true,
      nextMark: (_, { random }) => String(random()),
      acceptsInput: this.acceptsInput,
    }
  }

  private readonly acceptsInput = (): boolean => !this.refusesSomeInputs || choose(this.stream, 8) > 0
}
