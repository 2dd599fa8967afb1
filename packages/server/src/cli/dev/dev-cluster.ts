import { closeSync, writeSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { styleText } from 'node:util'
import type { Attack } from 'synod/internal/lab/pbft'
import { withResolvers, type Resolvers } from 'synod/internal/runtime'
import { faultModels } from 'synod/internal/assembly/names'
import type { DevCertificates } from './dev-certificates.ts'
import { openLog } from '../../terminal/dev-directory.ts'
import { exitCodes } from '../../base/exit.ts'
import { DevMembers, type Reports } from './dev-members.ts'
import { crashLines, failedStartLines, lostDiskLines, type MemberExit } from './exit-advice.ts'
import { MemberProcess, severity } from './member-process.ts'
import { leaderOf } from './member-report.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { reader } from '../../terminal/output.ts'
import type { DevOptions } from './dev-options.ts'
import { summaryLines, type DevMember } from './dev-summary.ts'
import { planMembers } from './member-plans.ts'

/** Matches the errors that a member logs if its client port or its peer port is taken. */
const portInUse = /(?:port \d+ on \S+|the address) is in use/

/**
 * Supervises the members' processes for `synod cluster dev`, polls them for the leader, and prints what happens. It
 * goes through three phases:
 *
 * 1. Starting, until every member serves clients. A member that fails to start ends the command.
 * 2. Running, from when the summary is printed. Warnings, leader changes and members that exit are reported.
 * 3. Stopping, after a signal, or when no member is left.
 */
export class DevCluster {
  private readonly options: DevOptions
  /** Undefined without TLS. */
  private readonly tlsCertificates: DevCertificates | undefined
  private readonly members: DevMembers
  /** Resolving this makes `run` stop all members. The value is the command's exit code. */
  private readonly stopRequest: Resolvers<number> = withResolvers()
  /** Whether `run` has begun to stop the members. */
  private stopping = false
  /** Whether the cluster has become ready and its summary has been printed. */
  private isSummaryPrinted = false
  private readonly removeSignalHandlers: () => void
  /** The file descriptor of cluster.log. */
  private readonly logDescriptor: number

  constructor(
    options: DevOptions,
    tlsCertificates: DevCertificates | undefined,
    signingKeys: Pick<DevCertificates, 'signingFlagsOf'> | undefined,
    adversaries: ReadonlyMap<string, Attack>,
  ) {
    this.options = options
    this.tlsCertificates = tlsCertificates
    const dataDir = resolve(options.dataDir)
    this.logDescriptor = openLog(dataDir, 'cluster.log')
    this.removeSignalHandlers = onStopSignals(
      // The first signal stops gracefully, and the second at once.
      () => this.onStopSignal(),
      () => this.stopAtOnce(),
      serverStopSignals(),
    )
    this.members = new DevMembers(this.createMembers(dataDir, signingKeys, adversaries), tlsCertificates)
  }

  /** Prepares each member's process, and opens its log file. The processes are started later, by `run`. */
  private createMembers(
    dataDir: string,
    signingKeys: Pick<DevCertificates, 'signingFlagsOf'> | undefined,
    adversaries: ReadonlyMap<string, Attack>,
  ): DevMember[] {
    const plans = planMembers(this.options, this.tlsCertificates, signingKeys)
    return plans.map(({ name, id, client, flags }) => {
      const attack = adversaries.get(name)
      if (attack !== undefined) this.print(`${styleText('red', 'UNSAFE')}: ${name} is Byzantine (${attack})`)
      const watcher = {
        problem: (line: string, level: number) => this.onProblem(name, line, level),
        exited: (how: string) => void this.onExit({ name, how, flags }),
      }

      // `synod start` cannot misbehave, so an adversary is run by a separate, hidden command.
      const command = attack === undefined ? ['start'] : ['cluster', 'adversary', `--attack=${attack}`]
      const memberProcess = new MemberProcess(name, flags, openLog(dataDir, `${name}.log`), watcher, command)
      return { child: memberProcess, id, client }
    })
  }

  /** Calls `onReady` once, when the cluster starts to serve clients. */
  async run(onReady: () => void): Promise<number> {
    // By default, a command exits when its standard output is closed. This one must keep the cluster running, and
    // everything that it prints is also in cluster.log.
    reader.needed = false
    this.print(
      `starting ${this.options.nodes} member${this.options.nodes === 1 ? '' : 's'}, data in ${this.options.dataDir}`,
    )
    this.print(...(this.options.ignored ?? []))

    this.members.startAll()
    void this.watchLeader(onReady)

    const exitCode = await this.stopRequest.promise
    this.stopping = true
    await this.members.stopAll()
    return exitCode
  }

  private stopAtOnce(): void {
    this.members.killAll()
    process.exit(exitCodes.failed)
  }

  private onStopSignal(): void {
    this.print('stopping: transferring leadership and finishing requests in progress (Ctrl-C again stops at once)')
    this.stopRequest.resolve(exitCodes.ok)
  }

  /**
   * Shows a warning or an error from a member's log. While the cluster starts or stops, members warn that they cannot
   * reach each other, which is expected. So warnings are shown only in between.
   */
  private onProblem(name: string, line: string, level: number): void {
    const isRunningNormally = this.isSummaryPrinted && !this.stopping
    if (isRunningNormally || level >= severity.error) this.print(`${styleText('bold', name)} ${line}`)

    // The member's message advises changing a flag of `synod start`, which the user of this command cannot pass.
    if (level >= severity.error && portInUse.test(line))
      this.print('To use other ports, run: synod cluster dev --base-port PORT --data-dir NEW_DIRECTORY')
  }

  /** Explains why a member's process has exited, and what the user can do. */
  private async onExit(exit: MemberExit): Promise<void> {
    if (this.stopping) return
    const { options, members } = this

    // A member sets `gone` by telling this process that it is out of the cluster for good, and why.
    const child = members.find(exit.name)?.child
    if (child?.gone === 'removed') {
      members.forget(exit.name)
      this.print(`${styleText('bold', exit.name)} was removed from the cluster and has exited`)
      this.stopIfNoMemberIsLeft(await members.poll())
    } else if (child?.gone === 'lost-disk') {
      this.print(...lostDiskLines(exit, options, members, this.tlsCertificates))
      this.stopIfNoMemberIsLeft(await members.poll())
    } else if (child?.ready === true) {
      await this.reportCrash(exit)
    } else {
      this.print(...failedStartLines(exit, options))
      this.stopRequest.resolve(exitCodes.failed)
    }
  }

  private async reportCrash(exit: MemberExit): Promise<void> {
    const reports = await this.members.poll()
    if (this.stopping) return

    const counts = { running: this.members.countRunning(reports), total: this.members.count }
    this.print(...crashLines(exit, this.options, counts))
    this.stopIfNoMemberIsLeft(reports)
  }

  /** Polls the members. Prints the summary when the cluster is ready, and after that every change of leader. */
  private async watchLeader(onReady: () => void): Promise<void> {
    let previousLeader: bigint | undefined
    while (!this.stopping) {
      const reports = await this.members.poll()
      this.stopIfNoMemberIsLeft(reports)
      const leader = leaderOf(reports)

      if (this.isSummaryPrinted) {
        if (leader !== previousLeader && !this.stopping) this.printLeader(leader)
      } else if (leader !== undefined && this.members.areAllServing(reports, leader)) {
        this.isSummaryPrinted = true
        onReady()
        const leaderName = this.members.nameOf(leader)
        this.print(...summaryLines(this.options, this.members.active, leaderName, this.tlsCertificates))
      }

      previousLeader = leader
      // Poll quickly while the user waits for the start.
      const pollIntervalMs = this.isSummaryPrinted ? 1000 : 100
      await sleep(pollIntervalMs)
    }
  }

  private printLeader(leader: bigint | undefined): void {
    // The engine's word for its leader, such as "primary" for PBFT.
    const leaderWord = faultModels[this.options.engine].terms.leader
    if (leader === undefined) this.print(styleText('yellow', `no ${leaderWord}`))
    else this.print(`${styleText('green', this.members.nameOf(leader))} is the ${leaderWord}`)
  }

  private stopIfNoMemberIsLeft(reports: Reports): void {
    if (!this.members.isAnyLeft(reports)) this.stopRequest.resolve(exitCodes.failed)
  }

  /** Writes the lines to standard output and to cluster.log. */
  private print(...lines: readonly string[]): void {
    for (const line of lines) {
      // Not `printLine`, which would escape the colors. Text from the members is already escaped.
      process.stdout.write(`${line}\n`)
      writeSync(this.logDescriptor, `${new Date().toISOString()} ${line}\n`)
    }
  }

  close(): void {
    this.removeSignalHandlers()
    closeSync(this.logDescriptor)
    reader.needed = true
  }
}
