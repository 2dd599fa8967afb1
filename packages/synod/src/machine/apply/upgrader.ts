import { assert, type Index } from '../../core/index.ts'
import type { CommandHost, CommandRunner } from './command-runner.ts'
import type { UpgradeOperation, WayOfExecution } from '../log/operations.ts'
import type { Thrown } from '../values/outcome.ts'
import type { Entry, StateParts } from './state-parts.ts'
import { StorageFailure } from '../contract/storage.ts'
import { clockMax } from '../system/limits.ts'

/** The parts of `MachineState` that an upgrade uses. */
interface UpgradeHost extends CommandHost {
  lastMigrationIndex: Index | undefined
  setVersion(version: number): void
  setExecution(execution: WayOfExecution, index: Index): void
}

/**
 * Performs _upgrades_ for `MachineState`. An upgrade switches to a later version of the user's machine, and runs the
 * user's _migration_ to convert the state.
 */
export class Upgrader {
  private readonly state: UpgradeHost
  private readonly parts: StateParts
  private readonly runner: CommandRunner

  constructor(state: UpgradeHost, parts: StateParts, runner: CommandRunner) {
    this.state = state
    this.parts = parts
    this.runner = runner
  }

  /**
   * Switches to the operation's version. Throws if this member's code cannot follow the switch.
   *
   * There are three cases:
   *
   * 1. No command has been applied yet. There is nothing to migrate, so the state begins anew at `version`.
   * 2. The migration runs for the first time, or has succeeded before. It takes a command number, and passes through
   *    the guard like a command. If it throws, the cluster stays at its version.
   * 3. The guard knows that the migration has failed, as in a replay of the log. It must then fail again, even if its
   *    code has since been fixed or removed. So this member's code need not have the version at all.
   */
  upgrade(entry: Entry, { version, time, kind, execution }: UpgradeOperation): void {
    const { code, guard, observer } = this.parts
    assert(version > this.state.version, 'an upgrade leads to a later version')

    // Case 3. It skips both checks of this member's code: `checkKind` here, and `hasMigration` below.
    const isKnownToFail = this.state.commands > 0 && guard?.isRejected(this.state.commands + 1) === true
    if (!isKnownToFail) code.checkKind('the log', version, kind)

    if (this.state.commands === 0) {
      this.startEmptyAt(version, time)
      if (execution !== undefined) this.state.setExecution(execution, entry.index)
      return
    }

    const hasMigration = code.kinds.get(version) === kind
    if (!hasMigration && !isKnownToFail) throw code.unsupported(version)

    const transaction = this.runner.beginTransaction(entry, version, time)
    const outcome = this.runner.runUserCode(entry, transaction, (context) => {
      // After the check above, the migration can be missing only if it is known to fail.
      if (!hasMigration) throw new Error(`the migration to version ${version} has failed`)

      try {
        return this.state.storage.migrate(version, context)
      } catch (error) {
        // A `StorageFailure` is a problem of this member's storage, and not a failure of the migration.
        if (!(error instanceof StorageFailure)) observer?.migrated(version, { error })
        throw error
      }
    })
    if (outcome.type === 'thrown') return

    this.state.setVersion(version)
    if (execution !== undefined) this.state.setExecution(execution, entry.index)
    this.state.lastMigrationIndex = entry.index
    observer?.migrated(version)
  }

  /**
   * Tests the migration to the newest version, on a copy of the state that belongs to no log. Returns its error, if
   * any.
   */
  tryMigration(time: number): Thrown | undefined {
    const version = Math.max(...this.parts.code.versions)
    // The runner needs a log entry, so make one up.
    const entry = { index: 0, done: 0, inputs: undefined }
    const transaction = this.runner.beginTransaction(entry, version, time)

    const outcome = this.runner.runUserCode(entry, transaction, (context) =>
      this.state.storage.migrate(version, context),
    )
    return outcome.type === 'thrown' ? outcome : undefined
  }

  /**
   * Upgrades a cluster that has had no command. There is nothing to migrate, so no earlier version's code is needed.
   */
  private startEmptyAt(version: number, time: number): void {
    const { code, observer } = this.parts
    // Only code whose versions are all older than `version` is unable to follow.
    if (code.isOlderThan(version)) throw code.unsupported(version)

    this.state.setVersion(version)
    if (!this.state.hasAgreedTime) this.state.clock = Math.min(time, clockMax)
    // Code that has only version 3, for example, cannot create the state of version 2. It waits for the next upgrade.
    if (!code.canRead(version)) return

    this.state.storage.reset(version)
    observer?.changed()
  }
}
