/**
 * Fills real data directories as an import or a restore does, with interruptions, and reads them for a simulation.
 *
 * @module
 */
import { cpSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { choose, DiskError, present } from 'synod/internal/core'
import { defaultMemberOptions, type Identity } from 'synod/internal/member'
import { importOnce } from '../../../../../packages/synod/src/replicate/backup/import-once.ts'
import { nativeChecksum, NodeDisk, storedIdentity } from 'synod/internal/runtime'
import { smallMemberOptions } from '../../../../../packages/synod/src/testing/member-world.ts'
import { replace } from '../../pages/replace.ts'
import { libsqlMachine } from '../../../../../packages/synod/src/libsql/storage/machine.ts'
import type { Site } from './site.ts'

/** The data directories with which a cluster starts. */
export interface Directories {
  readonly cluster: string
  /** By member, and by file name. */
  readonly files: ReadonlyMap<string, ReadonlyMap<string, Uint8Array>>
  readonly hasTables: boolean
  /** The calls whose entries the cluster must have. */
  readonly requiredIds: readonly string[]
}

/** Once `importOnce` has the backup, it takes slightly fewer steps than this. Consecutive writes are one step. */
const diskSteps = 19

/** The directories of the initial members of one new cluster. */
export class Founding {
  readonly members: readonly string[]
  /** The members whose directories are not complete yet. */
  readonly unfilled: Set<string>
  private readonly site: Site
  private readonly root: string

  constructor(site: Site, members: readonly string[]) {
    this.site = site
    this.members = members
    this.unfilled = new Set(members)
    this.root = mkdtempSync(join(site.scratch, 'founding-'))
  }

  /** Makes one attempt, which may meet a full disk or a kill. `writeBackup` is as in `ImportSource`. */
  async fill(member: string, writeBackup: (file: string) => Promise<string>): Promise<void> {
    const { plan, transition, stream, checks, timeline } = this.site
    const data = join(this.root, member)
    const addresses = Object.fromEntries(this.members.map((name, place) => [name, `localhost:${7000 + place}`]))
    const options = { node: member, members: addresses, data, engine: plan.engine, machine: libsqlMachine() }

    using replacements = new DisposableStack()
    const isInterrupted = choose(stream, 100) < 100 * transition.shareOfSteps
    const failingStep = isInterrupted ? choose(stream, diskSteps) : Infinity
    const isKilled = choose(stream, 2) === 0
    const image = `${data}-at-kill`
    let hasFailed = false

    const fail = (): void => {
      hasFailed = true
      timeline.noteFault(member, `${isKilled ? 'is killed' : 'has a full disk'} at disk step ${failingStep}`)
      checks.count('faults while a directory was filled')
      if (isKilled) cpSync(data, image, { recursive: true })
    }
    const writeBackupAndArm = async (file: string): Promise<string> => {
      const origin = await writeBackup(file)

      // A simulated disk is in memory, and could not afford the usual size of a journal's file.
      replacements.defer(replace(defaultMemberOptions, { segmentBytes: smallMemberOptions.segmentBytes }))
      replacements.defer(failDiskFrom(failingStep, fail))
      return origin
    }

    try {
      await importOnce(options, { files: [], writeBackup: writeBackupAndArm })
      this.unfilled.delete(member)
    } catch (error) {
      if (!hasFailed) throw error
    }

    // A process that is killed does not clean up.
    if (!hasFailed || !isKilled) return
    rmSync(data, { recursive: true })
    renameSync(image, data)
  }

  /** Call it when all directories are filled. */
  async read(): Promise<Pick<Directories, 'cluster' | 'files'>> {
    const files = new Map<string, ReadonlyMap<string, Uint8Array>>()
    const clusters = new Set<string>()

    for (const member of this.members) {
      const data = join(this.root, member)
      const names = readdirSync(data).filter((name) => !name.startsWith('.'))
      files.set(member, new Map(names.map((name) => [name, new Uint8Array(readFileSync(join(data, name)))])))
      clusters.add((await identityIn(data)).cluster)
    }

    const details = (): string => `they would refuse each other, with the cluster IDs ${[...clusters].join(', ')}`
    this.site.checks.demand('the founders of a cluster agree on its state', clusters.size === 1, details)
    return { cluster: present([...clusters][0], 'a cluster has members'), files }
  }
}

async function identityIn(data: string): Promise<Identity> {
  const disk = new NodeDisk(data, (call) => call())
  try {
    return present(await storedIdentity({ disk, checksum: nativeChecksum }), 'a filled directory has an identity')
  } finally {
    await disk.close()
  }
}

/** Makes this thread's real disks fail from one step on. Returns a function that undoes it. */
function failDiskFrom(firstFailure: number, onFailure: () => void): () => void {
  let step = -1
  let lastName = ''
  let hasFailed = false

  const failing = (name: 'write' | 'allocate' | 'sync' | 'rename' | 'syncDirectory'): unknown => {
    const original: (...parameters: never[]) => unknown = Reflect.get(NodeDisk.prototype, name)

    return function (this: NodeDisk, ...parameters: unknown[]): unknown {
      if (name !== lastName) step++
      lastName = name
      if (step < firstFailure) return Reflect.apply(original, this, parameters)

      if (!hasFailed) onFailure()
      hasFailed = true

      // Only `write` returns its error. The others take a callback.
      const error = new DiskError('no-space', 'the disk is full')
      const done = parameters.at(-1)
      return typeof done === 'function' ? void setImmediate(() => done(error)) : error
    }
  }

  const names = ['write', 'allocate', 'sync', 'rename', 'syncDirectory'] as const
  return replace(NodeDisk.prototype, Object.fromEntries(names.map((name) => [name, failing(name)])))
}
