import { crc32, encodeUtf8 } from '../core/index.ts'
import type { Head } from './log/head.ts'
import { plainKind, storageMachineOf, type AnyMachine } from './plain-storage.ts'
import { StorageFailure, type StorageMachine } from './storage.ts'

/** A checksum of the source of each version of a machine. */
export type CodeSums = Readonly<Record<number, number>>

const migrationAdvice =
  'Start it with the previous code, wait until it is ready, and close all members before you deploy this code. To ' +
  "upgrade one member at a time, or if the others have already migrated, add `rollout` or pass that version's " +
  'definition as `previous`'

/**
 * Describes the user's machine as this process runs it, and checks whether it can continue from a log entry or a
 * snapshot. A machine has numbered _versions_, of which the cluster runs one at a time. A version's _kind_ names the
 * format of its state, such as `sqlite` or `collections`.
 */
export class MachineCode {
  readonly machine: StorageMachine<unknown, unknown, unknown, unknown>
  /** The versions that this code supports, in ascending order. */
  readonly versions: readonly number[]
  /** The kind of each of those versions. */
  readonly kinds: Map<number, string> = new Map()
  /** A checksum of the source of each version. */
  readonly sums: Record<number, number> = {}
  /** A checksum of the migration to each version that has one. */
  readonly migrations: Map<number, number> = new Map()

  /** Throws a `TypeError` if a kind could not be part of a file name. */
  constructor(given: AnyMachine<unknown, never, unknown, unknown, unknown>) {
    const machine = storageMachineOf(given)
    this.machine = machine
    this.versions = machine.versions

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

  /** Throws a `StorageFailure` unless this code can continue from the state with this head. */
  checkUsable({ version = 0, commands, kind }: Head): void {
    // A state of version 0 does not name its kind. It is always _plain_: one immutable value, as a `Machine` has.
    const isPlain = version === 0 && commands > 0
    this.checkKind('the snapshot', version, isPlain ? plainKind : kind)
    if (this.canMigrate(version)) return

    // Code must support the version of a state that has data. Before the first command there is none, so any code will
    // do that is not older than the state.
    const isUnsupported = commands > 0 ? !this.versions.includes(version) : this.isOlderThan(version)
    if (isUnsupported) throw this.unsupported(version)
  }

  /**
   * Throws a `StorageFailure` if `what`, such as "the log", holds another kind of state than this code has for `version`.
   * An undefined kind passes. So does a version that the code lacks, if any of its versions has that kind, because the
   * missing version is then the better explanation.
   */
  checkKind(what: string, version: number, kind: string | undefined): void {
    const kinds = [...this.kinds.values()]
    const expected = this.kinds.get(version) ?? kinds.findLast((known) => known === kind) ?? kinds.at(-1)
    if (kind === undefined || expected === undefined || expected === kind) return

    const also = this.kinds.has(version) ? '' : `. Also, ${this.unsupported(version).message}`
    throw new StorageFailure(wrongKindMessage(what, kind, expected) + also, { code: 'incompatible' })
  }

  /** Whether this code can load and migrate a state of this version, even if it cannot run that version's commands. */
  private canMigrate(version: number): boolean {
    return this.machine.keepsAllMigrations === true && !this.isOlderThan(version)
  }

  /** Whether all versions of this code are older than `version`. */
  isOlderThan(version: number): boolean {
    return this.versions.every((known) => known < version)
  }

  /** Explains why this code cannot run the state or the commands of `version`. */
  unsupported(version: number): StorageFailure {
    return new StorageFailure(this.whyUnsupported(version), { code: 'incompatible' })
  }

  private whyUnsupported(version: number): string {
    if (this.isOlderThan(version))
      return (
        `the cluster has switched to version ${version} of the state machine, but ${this.support}. A cluster cannot be ` +
        `downgraded: start this member with code that supports version ${version}`
      )

    const name = version === 0 ? 'version 0 (a machine without `version`)' : `version ${version}`
    if (this.canMigrate(version))
      return (
        `this member must still apply commands of ${name} of the state machine, but ${this.support}. Its data is ` +
        `unchanged. ${migrationAdvice}`
      )

    return (
      `this member must read a snapshot or commands of ${name} of the state machine, but ${this.support}. Pass that ` +
      "version's definition as `previous`"
    )
  }

  /** Explains why this code cannot take part while these members run a version that it can only migrate. */
  besideOldCode(version: number, members: readonly string[]): string {
    const running = `version ${version} of the state machine still runs on ${members.join(', ')}`
    return `${running}, but ${this.support}. ${migrationAdvice}`
  }

  /** The part of a message that lists the supported versions. */
  private get support(): string {
    const { versions } = this
    return `this code supports only ${versions.length === 1 ? 'version' : 'versions'} ${versions.join(', ')}`
  }
}

/** Explains that `what` was written by another kind of machine than `expected`. */
export function wrongKindMessage(what: string, kind: string, expected: string): string {
  return `${what} holds the state of a ${kind} machine, but \`machine\` is a ${expected} machine: pass the machine that wrote it`
}
