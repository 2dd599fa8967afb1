import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import type { StoreObserver } from 'synod/internal/store'
import { CommandError } from '../base/exit.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import { MemberHalted } from '../member/start-errors.ts'
import { startObservedServer } from '../member/server.ts'
import type { RunningServer } from '../member/server.ts'
import { restoreIn } from './backup.ts'
import type { Backup } from './backup.ts'
import { memberLogger } from './member-log.ts'
import { PasswordThread } from './node/threads.ts'
import { machineOf } from './os/machine.ts'
import type { Program } from './os/machine.ts'
import type { Process } from './os/process.ts'

/** When a member wins an election, its line in the run's timeline begins with this. Other code searches for it. */
export const elected = 'became the leader'

/** How long a stopping member lets its calls finish, as in `synod start`. */
const graceMs = 5000

/**
 * The program of a member's simulated machine. It runs the real server, as `synod start` does.
 *
 * After each crash or exit, the machine creates a new simulated process and calls `main` again, on this same object. A
 * crash resets none of the fields. So `lastStartedProcess`, `serving` and `loggedLeader` each name the process that set
 * them, and are ignored unless that is still the current one.
 */
export class MemberProgram implements Program {
  /** The member's ID, once it has started. */
  id: string | undefined
  /** The member, as opened by the latest process that got that far. That process may have ended since. */
  member: LocalMember | undefined
  private config: ServerConfig
  /** A backup that must be restored before the member starts. */
  private pendingBackup: Backup | undefined
  /** How many new data directories the member has been given. Each one has its number in its name. */
  private reinstallCount = 0
  private readonly note: (text: string) => void
  /** The latest process that has completed its startup. Unlike `serving`, this stays set while the server stops. */
  private lastStartedProcess: Process | undefined
  /** The server, from the end of its startup until it begins to stop. */
  private serving: { readonly process: Process; readonly server: RunningServer } | undefined
  /** The ID of the leader, according to the member's latest log message on that subject. */
  private loggedLeader: { readonly process: Process; readonly id: unknown } | undefined

  /** `note` adds a line to the timeline. */
  constructor(config: ServerConfig, note: (text: string) => void) {
    this.config = config
    this.note = note
  }

  /** The ID of the leader that the member follows. Undefined if it knows of none, or is not serving. */
  get leader(): unknown {
    const { serving, loggedLeader } = this
    const isServing = serving !== undefined && serving.process.isAlive
    if (!isServing || loggedLeader?.process !== serving.process) return undefined

    return loggedLeader.id
  }

  get peerUrl(): string {
    return this.config.self.peerUrl
  }

  /**
   * Gives the member a new, empty data directory. Its next process restores the backup into it, or joins the running
   * cluster if there is no backup.
   */
  reinstall(backup: Backup | undefined): void {
    this.reinstallCount++
    // The directory is on the simulated disk. No real one can be below /dev/null, so real files are never touched.
    const directory = `${devNull}/${this.config.name}-${this.reinstallCount}`
    // `state` is `--initial-cluster-state`: restored members form a new cluster, and an empty one joins an existing
    // one.
    this.config = { ...this.config, directory, state: backup === undefined ? 'existing' : 'new' }
    this.pendingBackup = backup
    this.id = undefined
    this.member = undefined
  }

  /** The next process starts with these settings. */
  reconfigure(settings: Partial<ServerConfig>): void {
    this.config = { ...this.config, ...settings }
  }

  async main(process: Process): Promise<void> {
    try {
      const backup = this.pendingBackup
      if (backup !== undefined) {
        // `reinstall` switches to yet another empty directory, because an earlier process may have crashed during this
        // restore, and left files behind.
        this.reinstall(backup)
        await restoreIn(process, this.config, backup)
        this.pendingBackup = undefined
      }

      const server = await startObservedServer(this.config, this.loggerOf(process), (member) =>
        this.onMemberOpened(process, member),
      )
      this.id = server.identity.self
      this.lastStartedProcess = process
      this.serving = { process, server }

      // A member may halt by itself. A failed assertion or diverged data is a bug. Other reasons come from faults.
      const halt = await server.halted
      if (halt.code === 'assertion' || halt.code === 'diverged' || halt.code === 'forked')
        throw new Error(halt.message, { cause: halt.cause })

      const noGraceMs = 0
      await this.stop(process, noGraceMs)
    } catch (error) {
      // After a failed disk or join, a real member exits and is restarted. Any other error is a bug, and fails the
      // seed.
      if (!isDiskFailure(error) && !isFailedJoin(error)) throw error
      machineOf(process).exit()
    }
  }

  /** Keeps the member, and returns the observer that its store will tell of every change. */
  private onMemberOpened(process: Process, member: LocalMember): StoreObserver {
    // `site` is what all machines of the simulation share. Its `history` records each member's changes.
    const { name, site } = machineOf(process)
    const historyRecorder = site.history.observe(member)
    this.member = member

    return {
      ...historyRecorder,
      changed: (revision, changes) => {
        historyRecorder.changed(revision, changes)
        // A seed may give a member a slow state machine. Applying the change then takes simulated time.
        process.spend(site.bottlenecks.drawApplyTime(name))
      },
    }
  }

  /** Handles SIGTERM as `synod start` does: it exits at once during startup, and stops gracefully afterwards. */
  terminate(process: Process): void {
    // This method is called from outside the process. `post` runs the callback inside it, as soon as it is not paused.
    process.post(() => {
      if (this.lastStartedProcess !== process) machineOf(process).exit()
      else this.stop(process, graceMs).catch((error: unknown) => process.fail(error))
    })
  }

  /** Stops the server, checks that it has left nothing open, and exits. Does nothing if it is already stopping. */
  private async stop(process: Process, gracePeriodMs: number): Promise<void> {
    const { serving } = this
    if (serving?.process !== process) return

    this.serving = undefined
    await serving.server.stop(gracePeriodMs)
    // Give the sockets time to finish closing.
    await sleep(500)

    // Look for handles that would keep a real process alive. The thread that hashes passwords must be gone in any case.
    const open = [...process.handles].filter((handle) => handle.hasRef() || handle instanceof PasswordThread)
    if (open.length > 0)
      throw new Error(`the member has stopped, but left open: ${open.map((handle) => handle.description).join(', ')}`)

    machineOf(process).exit()
  }

  private loggerOf(process: Process): Logger {
    return memberLogger({
      note: this.note,
      lostLeader: () => {
        this.loggedLeader = { process, id: undefined }
      },
      foundLeader: (id, term) => {
        this.loggedLeader = { process, id }
        // A member logs every new leader. Only the winner itself adds the election to the timeline.
        if (this.leader === this.id) this.note(`${elected} in term ${String(term)}`)
      },
    })
  }
}

/** A halt during startup is put down to the disk, unless an assertion has failed. A full disk may also just throw. */
function isDiskFailure(error: unknown): boolean {
  return error instanceof MemberHalted ? error.code !== 'assertion' : /no space left/.test(String(error))
}

/** A joining member gives up if it reaches no peer that knows of it. */
function isFailedJoin(error: unknown): boolean {
  return error instanceof CommandError && /cannot get the membership|has no member at/.test(error.message)
}
