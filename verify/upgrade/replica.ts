import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { until } from './caller.ts'
import { Channel, programServes } from './channel.ts'
import { advance, Member } from './member.ts'
import type { MemberRequest, Options } from './program-side.ts'
import { snapshotEntries, type Programs } from './programs.ts'

/** What the old release says when it meets data that is too new for it. */
const refusals = ['but this release supports', 'supports only levels up to']

/** A process that calls `replicate()` or `createClient`. `Request` is what its program responds to. */
export abstract class Replica<Request extends { readonly type: string }> extends Member {
  readonly channel: Channel<Request | MemberRequest> = new Channel(this)
  /** Tells the program which of its machines to run, and how. */
  protected machine: string
  private readonly program: string
  private options: Options

  constructor(folder: string, program: string, machine: string, options: Omit<Options, 'data'>) {
    super(options.node, folder)
    this.program = program
    this.machine = machine
    this.options = { ...options, data: this.directory }
  }

  /** Applies to all later starts. */
  setSnapshotEntries(entries: number): void {
    this.options = { ...this.options, snapshotEntries: entries }
  }

  private get args(): readonly string[] {
    return [this.machine, JSON.stringify(this.options)]
  }

  protected async launch(build: Programs): Promise<void> {
    this.channel.open(await this.run([await build.bundled(this.program), ...this.args], programServes))
  }

  /** Starts a build that must stop by itself, because the data is too new for it. */
  async startRefused(build: Programs): Promise<void> {
    const countRefusals = (): number => refusals.reduce((sum, text) => sum + this.timesLogged(text), 0)
    const before = countRefusals()

    const { child } = this.spawn([await build.bundled(this.program), ...this.args])
    await until(`${this.name} refuses the finalized data`, () => child.exitCode !== null)

    assert.ok(countRefusals() > before, `${this.name} has stopped for another reason`)
  }

  async finalize(): Promise<void> {
    await this.channel.call({ type: 'finalize' })
  }

  async index(): Promise<number> {
    return (await this.channel.call({ type: 'index' })) as number
  }

  /**
   * Checks that the old release finds the finalization in this member's own files, and then starts the current one
   * again. Returns the files that the old release has changed, added or removed.
   */
  async tryGoingBack(old: Programs, current: Programs): Promise<string[]> {
    await advance([this], snapshotEntries)
    await this.stop('SIGTERM')

    const before = this.fileHashes()
    await this.startRefused(old)
    const after = this.fileHashes()

    await this.start(current)
    return Object.keys({ ...before, ...after }).filter((file) => before[file] !== after[file])
  }

  /** The hash of each file in the data directory, by its path. */
  private fileHashes(): Record<string, string> {
    const entries = readdirSync(this.directory, { recursive: true, withFileTypes: true })
    // A stop can interrupt a write or the download of a snapshot. Every release removes those files at its start.
    const isTemporary = (name: string): boolean => name.endsWith('-aside') || name === 'snapshot-incoming'
    const files = entries.filter((entry) => entry.isFile() && !isTemporary(entry.name))
    const paths = files.map(({ parentPath, name }) => join(parentPath, name))
    const hashOf = (path: string): string => createHash('sha256').update(readFileSync(path)).digest('hex')
    return Object.fromEntries(paths.map((path) => [relative(this.directory, path), hashOf(path)]))
  }
}

/** Makes `leader` the leader of the members. */
export async function handOver(
  members: readonly { readonly channel: Pick<Channel<{ type: 'handOver'; to: string }>, 'attempt'> }[],
  { name }: Member,
): Promise<void> {
  await until(`${name} leads`, async () => {
    const responses = await Promise.all(
      members.map(async ({ channel }) => channel.attempt({ type: 'handOver', to: name })),
    )
    return responses.some((response) => 'result' in response && response.result === true)
  })
}

/**
 * Finalizes a held upgrade while one member is down. That member returns with the old release, and must stop when it
 * learns of the finalization from its peers.
 */
export async function finalizeHeld<Request extends { readonly type: string }>(
  members: readonly Replica<Request>[],
  old: Programs,
  current: Programs,
): Promise<void> {
  const [returning, ...running] = members
  assert.ok(returning !== undefined)

  await returning.stop('SIGTERM')
  await Promise.all(running.map(async (member) => member.finalize()))

  await returning.startRefused(old)
  await returning.start(current)
}
