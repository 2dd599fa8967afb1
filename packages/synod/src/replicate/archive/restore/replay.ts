/**
 * Rebuilds the state that a cluster had at some point: it loads one of the archive's snapshots into a machine, and
 * applies the log after it. Both are streamed.
 *
 * @module
 */
import crypto from 'node:crypto'
import { mkdir, rm } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf, overlay } from '../../../core/index.ts'
import { MachineCode, ReplicatedMachine, storageMachineOf } from '../../../machine/index.ts'
import type { AnyMachine, MachineObserver } from '../../../machine/index.ts'
import { nativeChecksum } from '../../../runtime/index.ts'
import { withInputs } from '../../ambient/command-scope.ts'
import { wrapPlatform } from '../../ambient/platform-wrappers.ts'
import { reportingErrors } from '../../base/reporting-errors.ts'
import { EntryPlayer } from '../../base/entry-player.ts'
import { DamagedObject } from '../envelope.ts'
import type { Position } from '../layout.ts'
import { entriesAfter, type ArchivedEntry, type SnapshotHeader } from '../objects.ts'
import { readSnapshotHeader, readSnapshotState } from '../reading.ts'
import type { ArchiveStore } from '../stores/store.ts'
import { libraryAdvice, NeedsOtherLibrary } from './other-library.ts'
import { newestTarget, planFor, Unreachable, type Plan } from './plan.ts'
import { isWithin, type Point, type Target } from './points.ts'
import { readAhead } from './prefetch.ts'
import type { Survey } from './survey.ts'

export type ReplayMachine = AnyMachine<unknown, never, unknown, unknown, unknown>

export interface ReplayOptions {
  readonly store: ArchiveStore
  /** Returns the user's machine, or one that can replay the state that the header describes. */
  readonly machineFor: (header: SnapshotHeader) => ReplayMachine
  /** A directory for the machine's files, which is created. Without it, the state is in memory. */
  readonly directory?: string | undefined
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: Progress) => void) | undefined
}

export interface Progress {
  readonly step: 'snapshot' | 'log'
  /** The object that is being read. */
  readonly key: string
  /** How much of the step is done. */
  readonly bytes: number
  readonly totalBytes: number
}

/** Such as "replaying the log: 40%". */
export function progressText({ step, bytes, totalBytes }: Progress): string {
  const activity = step === 'snapshot' ? 'loading a snapshot' : 'replaying the log'
  return `${activity}: ${Math.floor((100 * bytes) / totalBytes)}%`
}

export interface Replayed {
  /** Its files, if it has any, contain the whole state. */
  readonly machine: ReplicatedMachine
  /** The point that was restored. */
  readonly point: Point
  /** Closes the machine, and removes its files. */
  close(): Promise<void>
}

/** A database keeps its unsaved statements in memory, so it is saved after this many bytes of log. */
const bytesPerSave = 2 ** 20

/**
 * Restores the state at `until`, or by default the newest one. If an object is damaged, it tries others that cover the
 * same part of the history, and notes the damage in `survey`. Throws `Unreachable` if there are none.
 */
export async function replayArchive(
  survey: Survey,
  until: Target | undefined,
  options: ReplayOptions,
): Promise<Replayed> {
  // The target is fixed first. After damage, "the newest" would mean an earlier point.
  const target = until ?? newestTarget(survey)

  for (;;) {
    try {
      return await replayPlan(planFor(survey, target), options)
    } catch (error) {
      if (!(error instanceof DamagedObject)) throw error
      survey.exclude(error)
    }
  }
}

/** Throws `DamagedObject`, or `Unreachable` if the machine cannot repeat what the cluster did. */
export async function replayPlan(plan: Plan, options: ReplayOptions): Promise<Replayed> {
  const { store, directory, signal } = options
  const header = await readSnapshotHeader(store, plan.codeSource.key, { signal })
  const code = codeForAllVersions(options.machineFor(header))

  if (directory !== undefined) await mkdir(directory)
  let replay: Replay | undefined
  const close = async (): Promise<void> => {
    replay?.machine.close()
    if (directory !== undefined) await rm(directory, { recursive: true })
  }

  try {
    replay = new Replay(plan, code, options)
    await replay.loadSnapshot()
    await replay.applyLog()
    return { machine: replay.machine, point: replay.point, close }
  } catch (error) {
    await close()
    throw error
  }
}

/**
 * The log holds the commands' writes, so a replay needs none of their code. A machine that has all its migrations can
 * therefore replay every earlier version too, even if it can no longer run that version's commands.
 */
function codeForAllVersions(given: ReplayMachine): MachineCode {
  const machine = storageMachineOf(given)
  if (machine.keepsAllMigrations !== true) return new MachineCode(machine)

  const versions = Array.from({ length: Math.max(...machine.versions) }, (_, at) => at + 1)
  return new MachineCode(overlay(machine, { versions }))
}

/** One attempt to carry out a plan. */
class Replay {
  readonly machine: ReplicatedMachine
  /** The last point at which the state was right. */
  point: Point
  private readonly plan: Plan
  private readonly options: ReplayOptions
  private readonly player: EntryPlayer
  /** Why the state is no longer the one that the cluster had. */
  private failure: { readonly message: string; readonly cause?: unknown } | undefined
  /** What the last failed migration has thrown. */
  private migrationError: unknown
  private unsavedBytes = 0

  constructor(plan: Plan, code: MachineCode, options: ReplayOptions) {
    this.plan = plan
    this.options = options
    this.point = { index: plan.base.index, time: plan.base.time }

    // A migration must get the same values from functions such as `crypto.randomUUID` as it did in the cluster.
    if (code.hasCommands) wrapPlatform({ crypto, syncBuiltinESMExports })
    this.machine = new ReplicatedMachine({
      code,
      options: { directory: options.directory, isByzantine: false, checksum: nativeChecksum },
      observer: this.createObserver(),
      withInputs,
      halt: (reason) => {
        this.failure ??= reason
      },
      enter: (call) => call(),
    })
    this.player = new EntryPlayer(this.machine, () => options.signal?.throwIfAborted())
  }

  private createObserver(): MachineObserver {
    return {
      changed: () => undefined,
      reachedKind: () => undefined,
      migrated: (_version, failure) => {
        this.migrationError = failure?.error
      },
      // Recorded writes have succeeded in the cluster. A migration may have failed there too. If it has not, the next
      // write is for another version, which `apply` notices.
      thrown: (cause) => {
        if (cause !== this.migrationError) this.failure ??= { message: messageOf(cause), cause }
      },
      replayDiffered: () => {
        this.failure ??= { message: 'its writes change other rows than they did in the cluster' }
      },
    }
  }

  async loadSnapshot(): Promise<void> {
    const { store, signal, onProgress } = this.options
    const { key, index, size } = this.plan.base
    const explain = (error: unknown): string => `the snapshot ${key} cannot be loaded: ${messageOf(error)}`

    // The machine's errors wait until the whole object is read, so that damage is reported as such.
    const sink = reportingErrors(this.machine.install(index), explain)
    let bytes = 0
    for await (const chunk of readSnapshotState(store, key, { signal })) {
      sink.write(chunk)
      bytes += chunk.length
      onProgress?.({ step: 'snapshot', key, bytes, totalBytes: size })
    }

    while (sink.prepare?.() === true) await sleep(0, undefined, { signal })
    sink.finish()
    if (this.failure !== undefined) throw new Error(explain(this.failure.message), { cause: this.failure.cause })
  }

  async applyLog(): Promise<void> {
    const { store, signal, onProgress } = this.options
    const { base, segments, target } = this.plan
    const totalBytes = segments.reduce((sum, { size }) => sum + size, 0)

    let reached: Position = base
    let bytes = 0
    for await (const [name, segment] of readAhead(store, segments, signal)) {
      for (const entry of entriesAfter(name.key, segment, reached)) {
        if (!isWithin(entry, target)) return this.save()
        await this.apply(entry)
      }

      reached = name
      bytes += name.size
      onProgress?.({ step: 'log', key: name.key, bytes, totalBytes })
    }
    this.save()
  }

  private async apply({ index, time, check, bytes }: ArchivedEntry): Promise<void> {
    await this.player.apply(index, bytes)

    // Writes that were made for another state are skipped without an error, so the state must be compared.
    const { commands, stamp } = this.machine.state
    if (check !== undefined && (check.commands !== commands || check.stamp !== stamp))
      this.failure ??= { message: "the result differs from the cluster's. Check that the migrations are unchanged" }
    await this.throwIfFailed(`the log entry at index ${index} cannot be replayed`)
    // Two leaders may have given the entries their times.
    this.point = { index, time: Math.max(time, this.point.time) }

    this.unsavedBytes += bytes.length
    if (this.unsavedBytes >= bytesPerSave) this.save()
  }

  private save(): void {
    this.unsavedBytes = 0
    this.machine.stored?.save(this.point.index)
    if (this.failure !== undefined)
      throw new Error(`cannot save the restored state: ${this.failure.message}`, { cause: this.failure.cause })
  }

  private async throwIfFailed(context: string): Promise<void> {
    const { failure, point, plan } = this
    if (failure === undefined) return

    const { store, signal } = this.options
    const problem = `${context}: ${failure.message}`
    const { code, recorder } = this.machine.state

    // Pages are applied without the library.
    const hasPages = recorder?.pages !== undefined
    const advice = hasPages ? undefined : await libraryAdvice(store, plan, code.machine.library, { signal })
    if (advice === undefined) throw new Unreachable(problem, point, undefined, failure.cause)
    throw new NeedsOtherLibrary(`${problem}. ${advice}`, point, plan.following, failure.cause)
  }
}
