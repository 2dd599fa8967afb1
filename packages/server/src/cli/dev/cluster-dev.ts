import { closeSync, writeSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { styleText } from 'node:util'
import { attacks } from 'synod/internal/lab/pbft'
import type { Attack } from 'synod/internal/lab/pbft'
import { type Resolvers, withResolvers } from 'synod/internal/runtime'
import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { parseAddress } from '../../config/addresses.ts'
import type { Address } from '../../config/addresses.ts'
import { checkDataDir } from '../../config/data-dir.ts'
import { sharedSettings, startSettings } from '../../config/start-settings.ts'
import { devCertificates } from './dev-certificates.ts'
import type { DevCertificates } from './dev-certificates.ts'
import { claimDirectory, openLog, writeShape } from '../../terminal/dev-directory.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { hexadecimal, identify } from '../../base/identity.ts'
import { MemberProcess, severity } from './member-process.ts'
import { reportOf } from './member-report.ts'
import type { MemberReport } from './member-report.ts'
import { environmentName, isYes, yesOrNo } from '../../config/options.ts'
import { exportCommand, invocation, isForCmd, quoted } from '../../base/shell.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { reader, table } from '../../terminal/output.ts'

/** Matches the errors that a member logs if its client port or its peer port is taken. */
const portInUse = /(?:port \d+ on \S+|the address) is in use/

export interface DevOptions {
  readonly nodes: number
  readonly engine: EngineName
  readonly dataDir: string
  /** m1's client port. Its peer port is the next one, and each further member takes the next two. */
  readonly basePort: number
  readonly tls?: boolean | string
  /** Comma-separated entries such as `m2=equivocate`. */
  readonly adversary?: string
  /** Warnings about etcd settings that have no effect in Synod. */
  readonly ignored?: readonly string[]
  /** Error messages about `ETCD_*` environment variables that Synod does not read, but that are unsafe to ignore. */
  readonly unread?: readonly string[]
  /** The settings that all members share, under their camelCase names. */
  readonly [shared: string]: string | number | boolean | readonly string[] | undefined
}

/** The default port of the client commands. */
const defaultPort = 2379

/** How long a member may take to stop before it is killed. A graceful stop takes at most 5 s. */
const stopTimeoutMs = 10_000

/**
 * `synod cluster dev`: runs several members on this machine, each in its own process. This process only starts them,
 * reports events and forwards stop signals. A member that dies is not restarted, because users kill members to see how
 * the others react. The command to restart it is printed instead.
 */
export async function clusterDev(options: DevOptions, environment: Environment): Promise<number> {
  checkDataDir(options.dataDir)
  rejectPerMemberVariables(environment)
  const [variableError] = options.unread ?? []
  if (variableError !== undefined) throw new UsageError(variableError)

  const { nodes, basePort, engine } = options
  const { initialMembers, isByzantine } = faultModels[engine]
  const tls = isYes(options.tls)
  const dataDir = resolve(options.dataDir)

  // Every engine (consensus protocol) except PBFT can run with a single member.
  if (nodes < initialMembers.min)
    throw new UsageError('--engine pbft needs at least four members to tolerate one Byzantine fault: add --nodes 4')
  const adversaries = adversariesIn(options)

  // The directory records these options, so that a later run can check that it describes the same cluster.
  const shape = { nodes, basePort, tls, engine }
  claimDirectory(dataDir, shape)

  // The same directory of certificates has the keys for TLS, and the keys with which PBFT members sign messages.
  const certificates = tls || isByzantine ? await devCertificates(dataDir, nodes) : undefined
  const tlsCertificates = tls ? certificates : undefined
  const signingKeys = isByzantine ? certificates : undefined

  const cluster = new DevCluster(options, tlsCertificates, signingKeys, adversaries)
  try {
    // A member that "equivocates" signs contradictory messages, after which the cluster cannot be restarted. So once
    // the cluster is ready, note that member's name in the directory, where the next run will find it.
    const equivocator = [...adversaries.keys()].find((name) => adversaries.get(name) === 'equivocate')
    return await cluster.run(() => {
      if (equivocator !== undefined) writeShape(dataDir, { ...shape, equivocator })
    })
  } finally {
    cluster.close()
  }
}

/** Parses `--adversary`, such as `m2=equivocate`. Returns the attack of each member that is to misbehave, by name. */
function adversariesIn({ adversary, nodes, engine }: DevOptions): ReadonlyMap<string, Attack> {
  const adversaries = new Map<string, Attack>()
  if (adversary === undefined) return adversaries
  if (!faultModels[engine].isByzantine)
    throw new UsageError('--adversary needs --engine pbft: the other engines do not tolerate Byzantine faults')

  for (const part of adversary.split(',')) {
    // Split at the first equals sign only.
    const [name = '', attackName] = part.trim().split(/=(.*)/s)
    const attack = attacks.find((known) => known === attackName)
    if (attack === undefined)
      throw new UsageError(
        `--adversary ${JSON.stringify(part)}: expected a member and an attack, such as m2=equivocate. The attacks are ${attacks.join(', ')}`,
      )

    const isMember = /^m[1-9]\d?$/.test(name) && Number(name.slice(1)) <= nodes
    if (!isMember) throw new UsageError(`--adversary ${JSON.stringify(part)}: the members are m1 to m${nodes}`)
    if (adversaries.has(name)) throw new UsageError(`--adversary names ${name} twice`)
    adversaries.set(name, attack)
  }
  return adversaries
}

type Environment = Readonly<Record<string, string | undefined>>

/** Rejects environment variables for settings that must differ between members. */
function rejectPerMemberVariables(environment: Environment): void {
  const allowed = new Set(['--data-dir', ...sharedSettings.map(({ flag }) => flag)])
  for (const { flag } of startSettings) {
    const name = environmentName(flag)
    const value = environment[name] ?? ''
    const isUnsetOrFalse = value === '' || yesOrNo(value) === false
    if (allowed.has(flag) || isUnsetOrFalse) continue
    throw new UsageError(`${name} is set, but cluster dev gives each member its own ${flag}: unset it`)
  }
}

/** The flags that all members get: each shared setting whose value is not its default (`fallback`). */
function sharedFlags(options: DevOptions): string[] {
  return sharedSettings.flatMap(({ flag, fallback }) => {
    const camelCaseName = flag.slice('--'.length).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())
    const value = options[camelCaseName]
    return value === undefined || value === fallback ? [] : [`${flag}=${String(value)}`]
  })
}

interface DevMember {
  readonly child: MemberProcess
  readonly id: bigint
  /** Where the member serves clients. */
  readonly client: Address
}

/** Supervises the members' processes, polls them for the leader, and prints what happens. */
class DevCluster {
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

  /** Works out each member's flags and opens its log file. The processes are started later, by `run`. */
  private createMembers(
    dataDir: string,
    signingKeys: Pick<DevCertificates, 'signingFlagsOf'> | undefined,
    adversaries: ReadonlyMap<string, Attack>,
  ): DevMember[] {
    const { options, tlsCertificates } = this
    const { nodes, basePort } = options

    // Each member takes two consecutive ports: the first for clients, and the second for peers.
    const initial = Array.from({ length: nodes }, (_, i) => ({
      name: `m${i + 1}`,
      peerUrl: `${this.scheme}://127.0.0.1:${basePort + 1 + 2 * i}`,
    }))
    const initialCluster = initial.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
    const token = 'synod-cluster-dev'
    // A member's ID is derived from the initial members and the token, so the IDs are known before anyone starts.
    const ids = new Map(identify(initial, token).members.map(({ name, id }) => [name, id]))

    return initial.map(({ name }, i) => {
      const client = parseAddress(`${this.scheme}://127.0.0.1:${basePort + 2 * i}`, '--base-port')
      const flags = [
        `--name=${name}`,
        `--data-dir=${join(dataDir, name)}`,
        `--listen-client-urls=${client.url}`,
        `--initial-cluster=${initialCluster}`,
        `--initial-cluster-token=${token}`,
        ...(tlsCertificates?.flagsOf(name) ?? []),
        ...(signingKeys?.signingFlagsOf(name) ?? []),
        ...sharedFlags(options),
      ]

      const attack = adversaries.get(name)
      if (attack !== undefined) this.print(`${styleText('red', 'UNSAFE')}: ${name} is Byzantine (${attack})`)
      const watcher = {
        problem: (line: string, level: number) => this.onProblem(name, line, level),
        exited: (how: string) => void this.onExit(name, how, flags),
      }

      // `synod start` cannot misbehave, so an adversary is run by a separate, hidden command.
      const command = attack === undefined ? ['start'] : ['cluster', 'adversary', `--attack=${attack}`]
      const memberProcess = new MemberProcess(name, flags, openLog(dataDir, `${name}.log`), watcher, command)
      return { child: memberProcess, id: ids.get(name) ?? 0n, client }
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
    const endpoints = `--endpoints ${this.endpoints()}${this.tlsCertificates?.clientFlags ?? ''}`
    const replacement = `m${nodes + 1}`
    this.print(`${what}: ${cause}. Remove it, and add another member in its place:`)
    this.print(`  ${invocation()} member remove ${hexadecimal(lost?.id ?? 0n)} ${endpoints}`)
    this.print(
      `  ${invocation()} member add ${replacement} --peer-urls ${this.scheme}://127.0.0.1:${basePort + 2 * nodes + 1} ${endpoints}`,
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
        this.printSummary(this.nameOf(leader))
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

  private endpoints(): string {
    return this.activeMembers.map(({ client }) => `127.0.0.1:${client.port}`).join(',')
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

  /** Prints the table of members, and some commands to try. */
  private printSummary(leader: string): void {
    const rows = this.activeMembers.map(({ child, id, client }) => [
      `  ${child.name}`,
      client.url,
      hexadecimal(id),
      `pid ${child.pid ?? '?'}`,
      child.name === leader ? this.leaderWord : '',
    ])
    const endpoints = this.endpoints()
    this.print(`\n${table(rows)}\n`)

    const [firstMember] = this.activeMembers
    if (firstMember !== undefined && this.options['console'] !== 'off')
      this.print(`Web console: ${firstMember.client.url}/console/\n`)
    this.print('Try, in another terminal:')
    this.print(`  ${exportCommand('SYNOD_ENDPOINTS', endpoints)}`)
    for (const line of this.tlsCertificates?.exports ?? []) this.print(`  ${line}`)

    const tls = this.tlsCertificates !== undefined
    // With the default port, `put` and `get` find the cluster without a flag.
    const endpointsFlag = this.options.basePort === defaultPort ? '' : ` --endpoints 127.0.0.1:${this.options.basePort}`
    this.print(`  ${invocation()} put greeting hello${endpointsFlag}`)
    this.print(`  ${invocation()} get greeting${endpointsFlag}`)
    this.print(`  ${invocation()} status --endpoints ${endpoints}`)

    const etcdctlEndpoints = tls
      ? `${this.activeMembers.map(({ client }) => client.url).join(',')}${this.tlsCertificates?.clientFlags}`
      : endpoints
    // Only etcdctl before 3.4 needs the variable, and cmd.exe cannot set one for a single command.
    const etcdctl = isForCmd() ? 'etcdctl' : 'ETCDCTL_API=3 etcdctl'
    this.print(`  ${etcdctl} --endpoints ${etcdctlEndpoints} get greeting`)
    this.print(`Logs are in ${join(this.options.dataDir, '*.log')}. Ctrl-C stops the cluster; its data stays.\n`)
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

/**
 * Whether the member follows `leader`, or is known to serve clients although it names no leader (`serves`). A PBFT
 * member does so while it is the only one that wants a new leader.
 */
function servesClients(report: MemberReport | undefined, leader: bigint): boolean {
  return report !== undefined && (report.leader === leader || report.serves)
}

/** The leader named by the member with the highest term. Undefined if all name none, which they report as ID 0. */
function leaderOf(reports: readonly (MemberReport | undefined)[]): bigint | undefined {
  let best: MemberReport | undefined
  for (const report of reports) {
    if (report === undefined || report.leader === 0n) continue
    if (best === undefined || report.term > best.term) best = report
  }
  return best?.leader
}
