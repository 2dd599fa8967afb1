import type { RandomState } from 'synod/internal/core'
import { StartFailed, withResolvers } from 'synod/internal/runtime'
import type { DataDirectory } from 'synod/internal/runtime'
import { chance, VirtualDisk } from 'synod/internal/simulator'
import type { DiskFaults, DiskOperation, DiskWorld } from 'synod/internal/simulator'
import type { Process } from './process.ts'

/** The duration of every disk operation other than a sync, in milliseconds. */
const quickOperationMs = 0.05

/**
 * The simulated disk of one machine, with a `VirtualDisk` for each data directory. The directories outlive the
 * machine's processes. Members and `replicate()` reach them through `lock`, in place of the real file system.
 */
export class Storage {
  private readonly random: RandomState
  private readonly drawSyncTime: (random: RandomState) => number
  private readonly faults: DiskFaults = {}
  private readonly disks = new Map<string, VirtualDisk>()
  /** The process that has locked each directory. The lock of a process that has ended does not count. */
  private readonly locks = new Map<string, Process>()
  /** The number of active `full-disk` faults. */
  private fillings = 0
  /** The number of active `hanging-disk` faults. */
  private hangs = 0
  /** The operations that continue when the disk no longer hangs. */
  private readonly afterHang: (() => void)[] = []
  /** Operations complete in order. This is the world time of the last completion. */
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
   * Gives a process the directory's disk. The owner of the disk supplies two functions: `enter` wraps each completion
   * callback, and `mayBlock` says whether it would currently run a sync on its main thread.
   */
  private open(
    directory: string,
    process: Process,
    enter: (call: () => void) => void,
    mayBlock: () => boolean,
  ): ReturnType<DataDirectory['openDisk']> {
    const world: DiskWorld = {
      random: this.random,
      alive: () => process.isAlive,
      schedule: (operation, step) => {
        // A member that expects a quick sync runs it on the main thread, and then hangs with its disk.
        if (this.hangs > 0 && operation === 'sync' && mayBlock() && chance(this.random, 0.5))
          this.afterHang.push(process.pause())
        this.perform(operation, process, () => enter(step))
      },
      happened: () => undefined,
      fault: () => undefined,
    }

    const disk = this.disks.get(directory) ?? new VirtualDisk(world, this.faults)
    this.disks.set(directory, disk)
    disk.world = world

    const close = async (): Promise<void> => {
      // Operations complete in order, so this dummy operation completes after all that are pending.
      const idle = withResolvers<void>()
      this.perform('list', process, idle.resolve)
      return idle.promise
    }
    return Object.assign(disk, { close })
  }

  /** Lets an operation take its time, after all earlier ones, and then calls `done` in the process. */
  private perform(operation: DiskOperation, process: Process, done: () => void): void {
    if (this.hangs > 0) {
      this.afterHang.push(() => this.perform(operation, process, done))
      return
    }

    const { schedule } = process.loop
    const duration = operation.startsWith('sync') ? this.drawSyncTime(this.random) : quickOperationMs
    this.busyUntil = Math.max(this.busyUntil, process.host.clock.worldTime) + duration
    schedule.at(this.busyUntil, () => process.enter(done))
  }

  /** Copies all directories, as a volume snapshot does. Call the result while no process runs, to put them back. */
  copy(): () => void {
    const copies = [...this.disks.values()].map((disk) => ({ disk, files: disk.copy() }))
    return () => {
      for (const { disk, files } of copies) disk.revert(files)
    }
  }

  /** Loses or tears the writes that were not synced. */
  losePower(): void {
    for (const disk of this.disks.values()) disk.loseData()
  }

  /** No file can grow until the returned function is called. */
  fill(): () => void {
    this.fillings++
    this.faults.capacity = 0

    return () => {
      this.fillings--
      if (this.fillings === 0) this.faults.capacity = undefined
    }
  }

  /** No operation completes until the returned function is called. */
  hang(): () => void {
    this.hangs++

    return () => {
      this.hangs--
      if (this.hangs === 0) for (const proceed of this.afterHang.splice(0)) proceed()
    }
  }
}
