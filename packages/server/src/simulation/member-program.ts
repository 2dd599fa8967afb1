import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { engineNames, faultModels } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import type { Logger } from 'synod/internal/core'
import type { StoreObserver } from 'synod/internal/store'
import { CommandError } from '../base/exit.ts'
import { resolveConfig } from '../config/resolve-config.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { MemberHalted } from '../member/open-member.ts'
import { startServer } from '../member/server.ts'
import type { RunningServer } from '../member/server.ts'
import { restoreIn } from './backup.ts'
import type { Backup } from './backup.ts'
import { PasswordThread } from './node/threads.ts'
import { machineOf } from './os/machine.ts'
import type { Program } from './os/machine.ts'
import type { Process } from './os/process.ts'

/** The engines that need no TLS, which is not simulated. */
export const simulatedEngines: readonly EngineName[] = engineNames.filter((name) => !faultModels[name].isByzantine)

/** The beginning of a new leader's line in the timeline. */
export const elected = 'became the leader'

/** The line of a member that has caught up from a peer's snapshot. */
export const installed = 'installed a snapshot'

/** How long a stopping member lets its calls finish, as in `synod start`. */
const graceMs = 5000

export function clientUrlOf(name: string): string {
  return `http://${name}:2379`
}

export function memberNames(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `m${i + 1}`)
}

/** Small files and frequent snapshots let a short run reach more of the code. Fewer heartbeats make it faster. */
const testTuning: Partial<ServerConfig> = {
  heartbeatInterval: 200,
  quotaBytes: 256 * 1024 * 1024,
  snapshotEntries: 500,
  journalSegmentBytes: 64 * 1024,
}

/** `tuning` overrides the server's defaults. */
export function memberConfigs(
  count: number,
  engine: EngineName,
  tuning: Partial<ServerConfig> = testTuning,
): ServerConfig[] {
  const names = memberNames(count)
  return names.map((name) => Object.assign(memberConfig(name, names, engine), tuning))
}

function memberConfig(name: string, names: readonly string[], engine: EngineName): ServerConfig {
  return resolveConfig({
    name,
    // No real directory can have this path.
    dataDir: `${devNull}/${name}`,
    listenClientUrls: 'http://0.0.0.0:2379',
    advertiseClientUrls: clientUrlOf(name),
    listenPeerUrls: 'http://0.0.0.0:2380',
    initialAdvertisePeerUrls: `http://${name}:2380`,
    initialCluster: names.map((peer) => `${peer}=http://${peer}:2380`).join(),
    initialClusterToken: 'simulation',
    initialClusterState: 'new',
    insecurePeers: true,
    engine,
    heartbeatInterval: 100,
    electionTimeout: 1000,
    console: 'off',
    quotaBackendBytes: 2 ** 31,
    snapshotCount: 100_000,
    maxRequestBytes: 1536 * 1024,
    bcryptCost: 4,
    logLevel: 'info',
    logFormat: 'text',
  })
}

/**
 * The program of a member's simulated machine. It runs the real server, as `synod start` does, and outlives the
 * machine's processes. The world and the operator read the member's ID, leader and state from it.
 */
export class MemberProgram implements Program {
  /** The member's ID, once it has started. */
  id: string | undefined
  /** The member in the latest process that has opened its data. That process may have ended. */
  member: LocalMember | undefined
  private config: ServerConfig
  /** The backup that must be restored before the member starts. */
  private backup: Backup | undefined
  /** How many new data directories it has been given. Each one has its number in its name. */
  private directories = 0
  private readonly note: (text: string) => void
  /** The latest process that has completed its startup. Until then, a signal ends a process at once. */
  private started: Process | undefined
  /** The server, from the end of its startup until it begins to stop. */
  private serving: { readonly process: Process; readonly server: RunningServer } | undefined
  /** The leader that a process has logged last. */
  private followed: { readonly process: Process; readonly leader: unknown } | undefined

  /** `note` adds a line to the timeline. */
  constructor(config: ServerConfig, note: (text: string) => void) {
    this.config = config
    this.note = note
  }

  /** The ID of the leader that the member last logged. Undefined if it knows of none, or is not serving. */
  get leader(): unknown {
    const { serving, followed } = this
    if (serving?.process.isAlive !== true || followed?.process !== serving.process) return undefined

    return followed.leader
  }

  get peerUrl(): string {
    return this.config.self.peerUrl
  }

  /**
   * Gives the member a new, empty data directory. Its next process restores the backup into it, or joins the running
   * cluster if there is no backup.
   */
  reinstall(backup: Backup | undefined): void {
    this.directories++
    const directory = `${devNull}/${this.config.name}-${this.directories}`
    this.config = { ...this.config, directory, state: backup === undefined ? 'existing' : 'new' }
    this.backup = backup
    this.id = undefined
    this.member = undefined
  }

  /** The next process starts with `--accept-reverted-majority`. */
  acceptRevertedMajority(): void {
    this.config = { ...this.config, acceptRevertedMajority: true }
  }

  async main(process: Process): Promise<void> {
    try {
      const { backup } = this
      if (backup !== undefined) {
        // Use a new directory for each attempt, because an interrupted restore may have left files behind.
        this.reinstall(backup)
        await restoreIn(process, this.config, backup)
        this.backup = undefined
      }

      const server = await startServer(this.config, this.loggerOf(process), (member) => this.observe(process, member))
      this.id = server.identity.self
      this.started = process
      this.serving = { process, server }

      const halt = await server.halted
      if (halt.code === 'assertion' || halt.code === 'diverged') throw new Error(halt.message, { cause: halt.cause })
      await this.stop(process, 0)
    } catch (error) {
      // A failed disk or join makes a real member exit and restart. Any other error is a bug, and fails the seed.
      const isDiskFailure =
        error instanceof MemberHalted ? error.code !== 'assertion' : /no space left/.test(String(error))
      // A joining member gives up if it reaches no peer that knows of it.
      const isUnjoined =
        error instanceof CommandError && /cannot get the membership|has no member at/.test(error.message)
      if (!isDiskFailure && !isUnjoined) throw error
      machineOf(process).exit()
    }
  }

  /** Records the member's changes in the run's history, and lets each take as long as this member needs to apply it. */
  private observe(process: Process, member: LocalMember): StoreObserver {
    const { name, site } = machineOf(process)
    const history = site.history.observe(member)
    this.member = member

    return {
      ...history,
      changed: (revision, changes) => {
        history.changed(revision, changes)
        process.spend(site.bottlenecks.drawApplyTime(name))
      },
    }
  }

  terminate(process: Process): void {
    process.post(() => {
      if (this.started !== process) machineOf(process).exit()
      else this.stop(process, graceMs).catch((error: unknown) => process.fail(error))
    })
  }

  /** Stops the server with a grace period in milliseconds, checks that it has left nothing open, and exits. */
  private async stop(process: Process, grace: number): Promise<void> {
    const { serving } = this
    if (serving?.process !== process) return

    this.serving = undefined
    await serving.server.stop(grace)
    await sleep(500)

    const open = [...process.handles].filter((handle) => handle.hasRef() || handle instanceof PasswordThread)
    if (open.length > 0)
      throw new Error(`the member has stopped, but left open: ${open.map((handle) => handle.description).join(', ')}`)

    machineOf(process).exit()
  }

  /** Follows the member's log, which tells who leads, and copies the important lines to the timeline. */
  private loggerOf(process: Process): Logger {
    return {
      debug: () => undefined,
      info: (message, fields: Partial<Record<'leader' | 'term' | 'primary' | 'view', unknown>> = {}) => {
        if (message === installed) this.note(message)
        if (/^lost (leader|primary) /.test(message)) this.followed = { process, leader: undefined }
        if (!/^(elected leader|(new )?primary) /.test(message)) return

        this.followed = { process, leader: fields.leader ?? fields.primary }
        if (this.leader === this.id) this.note(`${elected} in term ${String(fields.term ?? fields.view)}`)
      },
      warn: () => undefined,
      error: (message, fields: { error?: unknown } = {}) => {
        this.note(message)

        // A real member survives these exceptions, but they are bugs that a simulation must report.
        if (/^(a handler failed|internal error in)/.test(message))
          queueMicrotask(() => {
            throw fields.error
          })
      },
    }
  }
}
