import { closeSync, writeSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { styleText } from 'node:util'
import type { Attack } from 'synod/internal/lab/pbft'
import { withResolvers, type Resolvers } from 'synod/internal/runtime'
import { faultModels } from 'synod/internal/assembly/names'
import type { DevCertificates } from './dev-certificates.ts'
import { openLog } from '../../terminal/dev-directory.ts'
import { exitCodes } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { MemberProcess, severity } from './member-process.ts'
import { leaderOf, reportOf, servesClients } from './member-report.ts'
import type { MemberReport } from './member-report.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { reader } from '../../terminal/output.ts'
import type { DevOptions } from './dev-options.ts'
import { endpointsOf, summaryLines, type DevMember } from './dev-summary.ts'
import { planMembers } from './member-plans.ts'

/** Matches the errors that a member logs if its client port or its peer port is taken. */
const portInUse = /(?:port \d+ on \S+|the address) is in use/

/** How long a member may take to stop before it is killed. A graceful stop takes at most 5 s. */
const stopTimeoutMs = 10_000

/** Supervises the members' processes for `synod cluster dev`, polls them for the leader, and prints what happens. */
export class DevCluster {
  private readonly options: DevOptions
  /** Undefined without TLS. */
  private readonly tlsCertificates: DevCertificates | undefined
  private readonly scheme: 'http' | 'https'
  /** The initial members, except those that were removed. */
  private members: readonly DevMember[]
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
    this.scheme = tlsCertificates === undefined ? 'http' : 'https'
    const dataDir = resolve(options.dataDir)
    this.logDescriptor = openLog(dataDir, 'cluster.log')
    this.removeSignalHandlers = onStopSignals(
      // The first signal stops gracefully, and the second at once.
      () => this.onStopSignal(),
      () => this.stopAtOnce(),
      serverStopSignals(),
    )
    this.members = this.createMembers(dataDir, signingKeys, adversaries)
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
        exited: (how: string) => void this.onExit(name, how, flags),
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
    for (const text of this.options.ignored ?? []) this.print(text)

    for (const member of this.members) member.child.start()
    void this.watchLeader(onReady)

    const exitCode = await this.stopRequest.promise
    await this.stopAll()
    return exitCode
  }

  private stopAtOnce(): void {
    for (const member of this.members) member.child.kill()
    process.exit(exitCodes.failed)
  }

  private onStopSignal(): void {
    this.print('stopping: transferring leadership and finishing requests in progress (Ctrl-C again stops at once)')
    this.stopRequest.resolve(exitCodes.ok)
  }

  private async stopAll(): Promise<void> {
    this.stopping = true
    for (const { child } of this.members) child.terminate()

    // Kill the members that have not ended in time.
    const timer = new AbortController()
    const allEnded = Promise.all(this.members.map(async ({ child }) => child.ended))
    // Aborting the timer, at the end of this method, rejects its promise. That rejection means nothing.
    const timeout = sleep(stopTimeoutMs, 'timed out', { signal: timer.signal }).catch(() => 'aborted')
    const outcome = await Promise.race([allEnded, timeout])
    if (outcome === 'timed out') {
      for (const { child } of this.members) child.kill()
      await allEnded
    }
    timer.abort()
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

  /** Explains why a member's process has exited, and what the user can do. `how` reads "exited with code 1". */
  private async onExit(name: string, how: string, flags: readonly string[]): Promise<void> {
    if (this.stopping) return

    // A member sets `gone` by telling this process that it is out of the cluster for good, and why.
    const exited = this.members.find(({ child }) => child.name === name)?.child
    if (exited?.gone === 'removed') {
      this.members = this.members.filter(({ child }) => child.name !== name)
      this.print(`${styleText('bold', name)} was removed from the cluster and has exited`)
      this.stopIfNoMemberIsLeft(await this.pollMembers())
      return
    }
    if (exited?.gone === 'lost-disk') {
      this.printLostDisk(name)
      this.stopIfNoMemberIsLeft(await this.pollMembers())
      return
    }
    if (exited?.ready !== true) {
      this.print(
        `${styleText('red', `${name} ${how} before it was ready`)}; its log is ${join(this.options.dataDir, `${name}.log`)}`,
      )
      this.stopRequest.resolve(exitCodes.failed)
      return
    }

    await this.reportCrash(name, how, flags)
  }

  /** For a member that was serving: says whether the others still have a quorum, and how to restart the member. */
  private async reportCrash(name: string, how: string, flags: readonly string[]): Promise<void> {
    // Count responding members, not child processes: the user may have restarted one with the command printed here.
    const reports = await this.pollMembers()
    if (this.stopping) return

    // A member that is still starting does not respond yet, but counts as running.
    const starting = this.members.filter(({ child }) => child.running && !child.ready)
    const respondingIds = reports.flatMap((report) => report?.id ?? [])
    const running = new Set([...respondingIds, ...starting.map(({ id }) => id)]).size
    const { quorum, terms } = faultModels[this.options.engine]
    const needed = quorum(this.members.length)
    const consequence =
      running >= needed
        ? 'the others continue'
        : `no ${terms.quorum} is left: ${needed} of ${this.members.length} are needed`

    this.print(`${styleText('red', `${name} ${how}`)}: ${consequence}. It is not restarted automatically. To start it:`)
    this.print(`  ${invocation()} start ${flags.map(quoted).join(' ')}`)
    this.stopIfNoMemberIsLeft(reports)
  }

  /**
   * Explains that a member has lost its data, and how to replace it. The replacement gets a new name and new ports,
   * because the next `cluster dev` will start the lost member again with the old ones.
   */
  private printLostDisk(name: string): void {
    const { nodes, basePort, dataDir, engine } = this.options
    const cause = `${join(dataDir, name)} is empty or was replaced, so the other members will not let it rejoin`
    const what = styleText('red', `${name} has lost its disk and has exited`)
    // Replacing a PBFT member also takes a new signing key, so the two commands below would not be enough.
    if (faultModels[engine].isByzantine) {
      this.print(`${what}: ${cause}. They continue without it`)
      return
    }

    const lost = this.members.find(({ child }) => child.name === name)
    const endpoints = `--endpoints ${endpointsOf(this.activeMembers)}${this.tlsCertificates?.clientFlags ?? ''}`
    const replacement = `m${nodes + 1}`
    // The initial members take two ports each. Of the next two, the second is for peers.
    const peerPort = basePort + 2 * nodes + 1
    this.print(`${what}: ${cause}. Remove it, and add another member in its place:`)
    this.print(`  ${invocation()} member remove ${hexadecimal(lost?.id ?? 0n)} ${endpoints}`)
    this.print(
      `  ${invocation()} member add ${replacement} --peer-urls ${this.scheme}://127.0.0.1:${peerPort} ${endpoints}`,
    )
  }

  /** Polls the members. Prints the summary when the cluster is ready, and after that every change of leader. */
  private async watchLeader(onReady: () => void): Promise<void> {
    let previousLeader: bigint | undefined
    while (!this.stopping) {
      const reports = await this.pollMembers()
      this.stopIfNoMemberIsLeft(reports)
      const leader = leaderOf(reports)

      if (this.isSummaryPrinted) {
        if (leader !== previousLeader && !this.stopping) this.printLeader(leader)
      } else if (leader !== undefined && this.isEveryMemberServing(reports, leader)) {
        this.isSummaryPrinted = true
        onReady()
        const summary = summaryLines(this.options, this.activeMembers, this.nameOf(leader), this.tlsCertificates)
        for (const line of summary) this.print(line)
      }

      previousLeader = leader
      // Poll quickly while the user waits for the start.
      const pollIntervalMs = this.isSummaryPrinted ? 1000 : 100
      await sleep(pollIntervalMs)
    }
  }

  private isEveryMemberServing(reports: readonly (MemberReport | undefined)[], leader: bigint): boolean {
    const allReady = this.activeMembers.every(({ child }) => child.ready)
    return allReady && reports.every((report) => servesClients(report, leader))
  }

  private printLeader(leader: bigint | undefined): void {
    if (leader === undefined) this.print(styleText('yellow', `no ${this.leaderWord}`))
    else this.print(`${styleText('green', this.nameOf(leader))} is the ${this.leaderWord}`)
  }

  /** The engine's word for its leader, such as "primary" for PBFT. */
  private get leaderWord(): string {
    return faultModels[this.options.engine].terms.leader
  }

  /** A member that was added later is shown by its ID. */
  private nameOf(member: bigint): string {
    return this.members.find(({ id }) => id === member)?.child.name ?? `member ${hexadecimal(member)}`
  }

  /**
   * The members that should respond. One that has lost its disk stays in `members`, since it still counts toward the
   * quorum's size, but it is left out here once its process has exited.
   */
  private get activeMembers(): readonly DevMember[] {
    return this.members.filter(({ child }) => child.gone === undefined || child.running)
  }

  /** Asks each member for its status. An entry is undefined if that member does not respond. */
  private async pollMembers(): Promise<readonly (MemberReport | undefined)[]> {
    return Promise.all(this.activeMembers.map(async (member) => this.pollMember(member)))
  }

  /** Stops when no member is left, neither a child process nor one that the user restarted. */
  private stopIfNoMemberIsLeft(reports: readonly (MemberReport | undefined)[]): void {
    const anyResponds = reports.some((report) => report !== undefined)
    if (!anyResponds && !this.members.some(({ child }) => child.running)) this.stopRequest.resolve(exitCodes.failed)
  }

  private async pollMember(member: DevMember): Promise<MemberReport | undefined> {
    const report = await reportOf(member.client, this.tlsCertificates?.client)
    // If the member is down, another server may have taken its port. Such a response does not count.
    return report?.id === member.id ? report : undefined
  }

  private print(line: string): void {
    // Not `printLine`, which would escape the colors. Text from the members is already escaped.
    process.stdout.write(`${line}\n`)
    writeSync(this.logDescriptor, `${new Date().toISOString()} ${line}\n`)
  }

  close(): void {
    this.removeSignalHandlers()
    closeSync(this.logDescriptor)
    reader.needed = true
  }
}
