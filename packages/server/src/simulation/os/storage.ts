import { present, type RandomState } from 'synod/internal/core'
import { StartFailed, withResolvers } from 'synod/internal/runtime'
import type { DataDirectory } from 'synod/internal/runtime'
import { chance, VirtualDisk } from 'synod/internal/simulator'
import type { DiskFaults, DiskOperation, DiskWorld } from 'synod/internal/simulator'
import type { Process } from './process.ts'

/** The duration of every disk operation other than a sync, in milliseconds. */
const quickOperationMs = 0.05

/**
 * The simulated disk of one machine. Cluster members and `replicate()` use it in place of the real file system: they
 * `lock` a data directory, and then open it.
 *
 * The files of each directory are kept in a `VirtualDisk`, which outlives the machine's processes. This class decides
 * how long each operation takes, and injects faults.
 */
export class Storage {
  private readonly random: RandomState
  private readonly drawSyncTime: (random: RandomState) => number
  /** All virtual disks share this object, so a change to it affects all directories. */
  private readonly faults: DiskFaults = {}
  /** By directory. */
  private readonly disks = new Map<string, VirtualDisk>()
  /** The process that has locked each directory. The lock of a process that has ended does not count. */
  private readonly locks = new Map<string, Process>()
  /** How many faults make the disk full at the moment. Faults may overlap. */
  private fullDiskFaults = 0
  /** How many faults make the disk hang at the moment. */
  private hangFaults = 0
  /** The operations that continue when the disk no longer hangs. */
  private readonly afterHang: (() => void)[] = []
  /** Operations run one after another. This is the simulated time at which the last one so far completes. */
  private busyUntil = 0

  constructor(random: RandomState, drawSyncTime: (random: RandomState) => number) {
    this.drawSyncTime = drawSyncTime
    this.random = random
  }

  get isUsed(): boolean {
    return this.disks.size > 0
  }

  lock(directory: string, process: Process): DataDirectory {
    if (this.locks.get(directory)?.isAlive === true)
      throw new StartFailed(`the directory ${directory} is in use`, { code: 'directory', directory })

    this.locks.set(directory, process)
    return {
      openDisk: (enter, mayBlock = () => true) => this.open(directory, process, enter, mayBlock),
      release: () => void this.locks.delete(directory),
    }
  }

  /**
   * Opens the directory for a process. The code that opens it supplies two functions:
   *
   * - `enter` runs a completion callback in that code's own context.
   * - `mayBlock` says whether that code would currently run a sync on its main thread, as a member does when it expects
   *   the sync to be quick.
   */
  private open(
    directory: string,
    process: Process,
    enter: (call: () => void) => void,
    mayBlock: () => boolean,
  ): ReturnType<DataDirectory['openDisk']> {
    // A virtual disk reaches the simulation through this object.
    const world: DiskWorld = {
      random: this.random,
      alive: () => process.isAlive,
      schedule: (operation, complete) => {
        // If the disk hangs, a sync on the main thread freezes the whole process, while one in the background delays
        // only its caller. Where the code might choose the main thread, each case gets half of the chance.
        const freezesProcess = this.hangFaults > 0 && operation === 'sync' && mayBlock() && chance(this.random, 0.5)
        if (freezesProcess) {
          const resume = process.pause()
          this.afterHang.push(resume)
        }
        this.perform(operation, process, () => enter(complete))
      },
      // The CPU time of a write stands for the work that goes with it, such as encoding, copying and checksums.
      happened: (_operation, written) => process.spendOnBytes(written?.length ?? 0),
      // This simulation does not record the disk's faults.
      fault: () => undefined,
    }

    const disk = this.disks.get(directory) ?? new VirtualDisk(world, this.faults)
    this.disks.set(directory, disk)
    // An existing disk is still tied to the process that had it before.
    disk.world = world

    const close = async (): Promise<void> => {
      // Closing must wait for all pending operations. They complete in order, so we queue a harmless one behind them.
      const idle = withResolvers<void>()
      this.perform('list', process, idle.resolve)
      return idle.promise
    }
    return Object.assign(disk, { close })
  }

  /** Lets an operation take its time, after all earlier ones, and then calls `done` in the process. */
  private perform(operation: DiskOperation, process: Process, done: () => void): void {
    if (this.hangFaults > 0) {
      this.afterHang.push(() => this.perform(operation, process, done))
      return
    }

    const { schedule } = process.loop
    const duration = operation.startsWith('sync') ? this.drawSyncTime(this.random) : quickOperationMs
    this.busyUntil = Math.max(this.busyUntil, process.host.clock.worldTime) + duration
    schedule.at(this.busyUntil, () => process.enter(done))
  }

  /**
   * Copies all directories, as a volume snapshot does. Returns a function that puts the copies back, which may be
   * called only while the machine runs no process.
   */
  copy(): () => void {
    const copies = [...this.disks.values()].map((disk) => ({ disk, files: disk.copy() }))
    return () => {
      for (const { disk, files } of copies) disk.revert(files)
    }
  }

  /** Replaces a directory that no process uses with a copy of another. */
  copyDirectory(from: string, to: string): void {
    const original = present(this.disks.get(from), 'the directory has been used')
    const copy = new VirtualDisk(original.world, this.faults)
    copy.revert(original.copy())
    this.disks.set(to, copy)
  }

  /** Loses or tears the writes that were not synced. */
  losePower(): void {
    for (const disk of this.disks.values()) disk.loseData()
  }

  /** No file can grow until the returned function is called. */
  fill(): () => void {
    this.fullDiskFaults++
    this.faults.capacity = 0

    return () => {
      this.fullDiskFaults--
      if (this.fullDiskFaults === 0) this.faults.capacity = undefined
    }
  }

  /** No operation completes until the returned function is called. */
  hang(): () => void {
    this.hangFaults++

    return () => {
      this.hangFaults--
      if (this.hangFaults === 0) for (const proceed of this.afterHang.splice(0)) proceed()
    }
  }
}
