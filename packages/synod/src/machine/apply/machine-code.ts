import { crc32, encodeUtf8 } from '../../core/index.ts'
import type { Head } from '../log/head.ts'
import { newestLevel, servingLevel } from '../log/levels.ts'
import { plainKind, storageMachineOf, type AnyMachine } from '../plain/plain-machine.ts'
import { StorageFailure, type StorageMachine } from '../contract/storage.ts'

/** A checksum of the source of each version of a machine. */
export type CodeSums = Readonly<Record<number, number>>

/** What to do if a member's code can migrate the cluster's version, but cannot run its commands. */
const migrationAdvice =
  'Start it with the previous code, wait until it is ready, and close all members before you deploy this code. To ' +
  "upgrade one member at a time, or if the others have already migrated, add `rollout` or pass that version's " +
  'definition as `previous`'

/**
 * Describes the user's machine as this process runs it, and checks whether it can continue from a log entry or a
 * snapshot. A machine has numbered _versions_, of which the cluster runs one at a time. A version's _kind_ names the
 * format of its state, such as `sqlite` or `collections`.
 *
 * Version 0 is a machine that does not declare a version. Its kind is always `plain`: the state is one immutable value.
 */
export class MachineCode {
  readonly machine: StorageMachine<unknown, unknown, unknown, unknown>
  /** The versions that this code supports, in ascending order. */
  readonly versions: readonly number[]
  /** The kind of each of those versions, and of a retired one. */
  readonly kinds: Map<number, string> = new Map()
  /** A checksum of the source text of each version, from which members notice changed or differing code. */
  readonly sums: Record<number, number> = {}
  /** A checksum of the migration to each version that has one. */
  readonly migrations: Map<number, number> = new Map()

  /** Throws a `TypeError` if a kind could not be part of a file name. */
  constructor(given: AnyMachine<unknown, never, unknown, unknown, unknown>) {
    const machine = storageMachineOf(given)
    this.machine = machine
    this.versions = machine.versions

    const { retired } = machine
    if (retired !== undefined) this.kinds.set(retired.version, machine.kindOf?.(retired.version) ?? 'custom')

    for (const version of machine.versions) {
      const kind = machine.kindOf?.(version) ?? 'custom'
      if (!/^[a-z\d-]{1,64}$/.test(kind))
        throw new TypeError(`kindOf must return 1 to 64 lowercase letters, digits or hyphens, not "${kind}"`)

      this.kinds.set(version, kind)
      this.sums[version] = crc32(encodeUtf8(machine.sourceOf?.(version) ?? ''))

      const migration = machine.migrationOf?.(version)
      if (migration !== undefined) this.migrations.set(version, crc32(encodeUtf8(migration)))
    }
  }

  /**
   * The cluster level at which an upgrade is finalized. Level 4 has only rules for commands, so a machine without any
   * stays below it, and its members can go back to 0.5.0.
   */
  get finalLevel(): number {
    return this.hasCommands ? newestLevel : servingLevel
  }

  get hasCommands(): boolean {
    return this.machine.withoutCommands === undefined
  }

  /** Whether this code can load the state of a version, and apply its runs. */
  canRead(version: number): boolean {
    return this.versions.includes(version) || version === this.machine.retired?.version
  }

  /**
   * Throws a `StorageFailure` unless this code can continue from a stored state. `head` has the state's version and
   * kind, and the number of commands that it contains. For example, if this code supports versions 2 and 3:
   *
   * - A state of version 2 or 3 is usable.
   * - A state of version 4 is not, because a cluster cannot be downgraded.
   * - A state of version 1 is usable if it has no data to lose, or if this code can migrate it.
   */
  checkUsable(head: Head): void {
    const { version = 0, commands, kind } = head
    const hasData = commands > 0

    // A state of version 0 does not name its kind. If it has data, a plain machine wrote it. Otherwise it is the empty
    // state of a new cluster, which any kind of machine can start from.
    const storedKind = version === 0 && hasData ? plainKind : kind
    this.checkKind('the snapshot', version, storedKind)
    if (this.canMigrate(version)) return

    const isUnsupported = hasData ? !this.canRead(version) : this.isOlderThan(version)
    if (isUnsupported) throw this.unsupported(version)
  }

  /**
   * Throws a `StorageFailure` if `what`, such as "the log", holds another kind of state than this code expects for
   * `version`. If the stored `kind` is undefined, there is nothing to check.
   */
  checkKind(what: string, version: number, kind: string | undefined): void {
    if (kind === undefined) return

    const expected = this.expectedKind(version, kind)
    if (expected === undefined || expected === kind) return

    const versionProblem = this.kinds.has(version) ? '' : `. Also, ${this.unsupported(version).message}`
    throw new StorageFailure(wrongKindMessage(what, kind, expected) + versionProblem, { code: 'incompatible' })
  }

  /** The kind that a state of this version should have. Undefined only if the code has no versions at all. */
  private expectedKind(version: number, storedKind: string): string | undefined {
    const ownKind = this.kinds.get(version)
    if (ownKind !== undefined) return ownKind

    // This code lacks the version. If any of its versions has the stored kind, accept the kind, so that the caller
    // reports the missing version, which explains the problem better. Otherwise compare with the newest version.
    const kinds = [...this.kinds.values()]
    return kinds.includes(storedKind) ? storedKind : kinds.at(-1)
  }

  /**
   * Whether this code can load and migrate a state of this version, even if it cannot run that version's commands. A
   * machine sets `keepsAllMigrations` if it accepts states that are older than all of its `versions`.
   */
  private canMigrate(version: number): boolean {
    return this.machine.keepsAllMigrations === true && !this.isOlderThan(version)
  }

  /** Whether all versions of this code are older than `version`. */
  isOlderThan(version: number): boolean {
    return this.versions.every((supported) => supported < version)
  }

  /** Explains why this code cannot run the state or the commands of `version`. */
  unsupported(version: number): StorageFailure {
    return new StorageFailure(this.whyUnsupported(version), { code: 'incompatible' })
  }

  private whyUnsupported(version: number): string {
    const supported = this.supportedVersionsText
    if (this.isOlderThan(version))
      return (
        `the cluster has switched to version ${version} of the state machine, but ${supported}. A cluster cannot be ` +
        `downgraded: start this member with code that supports version ${version}`
      )

    const name = version === 0 ? 'version 0 (a machine without `version`)' : `version ${version}`
    if (this.canMigrate(version))
      return (
        `this member must still apply commands of ${name} of the state machine, but ${supported}. Its data is ` +
        `unchanged. ${migrationAdvice}`
      )

    return (
      `this member must read a snapshot or commands of ${name} of the state machine, but ${supported}. Pass that ` +
      "version's definition as `previous`"
    )
  }

  /**
   * Returns the message for a rolling deployment that cannot work: the other `members` still run commands of `version`,
   * which this code can migrate but cannot run.
   */
  besideOldCode(version: number, members: readonly string[]): string {
    const { retired } = this.machine
    if (version === retired?.version) return retired.refusal

    const running = `version ${version} of the state machine still runs on ${members.join(', ')}`
    return `${running}, but ${this.supportedVersionsText}. ${migrationAdvice}`
  }

  /** The part of a message that lists the supported versions. */
  private get supportedVersionsText(): string {
    const { versions } = this
    return `this code supports only ${versions.length === 1 ? 'version' : 'versions'} ${versions.join(', ')}`
  }
}

/** Explains that `what` was written by another kind of machine than `expected`. */
export function wrongKindMessage(what: string, kind: string, expected: string): string {
  return `${what} holds the state of a ${kind} machine, but \`machine\` is a ${expected} machine: pass the machine that wrote it`
}
