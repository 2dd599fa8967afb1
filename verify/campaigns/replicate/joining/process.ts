import type { MemberIdentity } from 'synod/internal/assembly'
import type { Hello, NodeId, Ports } from 'synod/internal/core'
import { MachineCode } from 'synod/internal/machine'
import { memberTimeouts } from 'synod/internal/member'
import type { MemberHost } from '../../../../packages/synod/src/replicate/base/member-host.ts'
import type { Decision, Newcomer } from '../../../../packages/synod/src/replicate/joining/decision.ts'
import { Discovery } from '../../../../packages/synod/src/replicate/joining/discovery.ts'
import { contentsOf } from '../../../../packages/synod/src/replicate/joining/lobby.ts'
import type { Answer, Question } from '../../../../packages/synod/src/replicate/joining/messages.ts'
import { haltIfStranded } from '../../../../packages/synod/src/replicate/startup/stranded-founder.ts'
import { Replica } from '../../../../packages/synod/src/replicate/replica.ts'
import { Replicated } from '../../../../packages/synod/src/replicate/replicated.ts'
import { identify } from '../../../../packages/synod/src/replicate/setup/identity.ts'
import { smallMemberOptions } from '../../../../packages/synod/src/testing/member-world.ts'
import { crashFaultTiming, quickRetries } from '../../../../packages/synod/src/testing/replicas/simulated-timing.ts'
import type { Computer, Handle, Process, Surroundings } from './surroundings.ts'
import { stagingUrlOf, urlOf } from './urls.ts'
import { ask } from './inquiries.ts'
import { SimulatedTransport } from './transport.ts'

export const electionTimeout: number = crashFaultTiming.electionTimeoutMin
/** The simulated transport dials much more often than a real one. */
const dialInterval = 400

/** One run of a program with `join: 'auto'`. It takes the steps of `replicate`, on the ports of a simulated computer. */
export class SimulatedProcess implements Process {
  readonly computer: Computer
  readonly transport: SimulatedTransport
  /** The names in its option `members`. */
  readonly list: readonly string[]
  readonly startedAt: number
  /** Whether its option `create` was current at its start. */
  readonly hasConsent: boolean
  /** These two are undefined until the process knows which member it is. */
  replica: Replica | undefined
  handle: Handle | undefined
  private readonly deployment: Surroundings
  private readonly ports: Ports
  private readonly life: number
  /** The ID that the directory gets if this process formats it. */
  private readonly newDiskId: string
  /** Set while the process asks its peers. */
  private discovery: Discovery | undefined

  constructor(deployment: Surroundings, computer: Computer, ports: Ports, newDiskId: string) {
    this.deployment = deployment
    this.computer = computer
    this.list = deployment.listOf(computer.name)
    this.startedAt = deployment.now
    this.hasConsent = deployment.hasConsent
    this.life = deployment.world.node(computer.id).life
    this.newDiskId = newDiskId
    this.transport = new SimulatedTransport(this, deployment, ports.links)
    this.ports = { ...ports, links: this.transport.links }
  }

  get isAlive(): boolean {
    return this.deployment.world.node(this.computer.id).lives(this.life)
  }

  get self(): NodeId | undefined {
    return this.replica?.member.options.self
  }

  get diskId(): string | undefined {
    return this.replica?.member.diskId
  }

  /** The option `members`. */
  get urls(): Newcomer['urls'] {
    const urlFor = this.computer.isCopy === true ? stagingUrlOf : urlOf
    return Object.fromEntries(this.list.map((name) => [name, urlFor(name)]))
  }

  /** Returns a function that cancels the timer. It does not ring after the process has ended. */
  startTimer(delay: number, ring: () => void): () => void {
    return this.deployment.clock.start('alarm', delay, () => {
      if (this.isAlive) ring()
    })
  }

  answer(question: Question): Answer | undefined {
    return this.discovery === undefined ? this.replica?.admission.answer(question) : this.discovery.answer()
  }

  dialed(hello: Pick<Hello, 'from' | 'to' | 'contact'>): void {
    this.discovery?.greeted(hello)
  }

  /** Calls `opened` once the member has read or formatted its directory. */
  start(opened: (outcome: unknown) => void): void {
    this.launch(opened).catch((error: unknown) => this.deployment.fail(error))
  }

  private async launch(opened: (outcome: unknown) => void): Promise<void> {
    const { id: data, name: node } = this.computer
    const { engine } = this.deployment.parts.plan
    const { urls, hasConsent } = this

    const contents = await contentsOf(this.ports)
    const asksPeers = contents !== 'data'
    const decision = asksPeers
      ? await this.askPeers({ node, engine, urls, unused: contents, canRestore: false, hasArchive: false, hasConsent })
      : undefined

    const options = {
      node,
      data,
      engine,
      urls,
      decision,
      hasConsent,
      join: 'auto' as const,
      publicKeys: undefined,
      tls: undefined,
    }
    const identity = await identify(options, this.ports)

    this.enter(() => this.assemble(identity).member.open(opened))
    await this.watchForStranding(urls)
  }

  private async watchForStranding(urls: Newcomer['urls']): Promise<void> {
    do {
      await this.sleep(10 * electionTimeout)
      if (this.replica !== undefined) await haltIfStranded(this.replica, urls, this)
    } while (this.replica?.local.isJoining !== false)
  }

  async ask(url: string, question: Question): Promise<Answer> {
    return ask(this.deployment, this, url, question)
  }

  /** Never resolves if the process ends meanwhile. */
  private async sleep(duration: number): Promise<void> {
    return new Promise((resolve) => void this.startTimer(duration, resolve))
  }

  private async askPeers(newcomer: Newcomer): Promise<Decision> {
    const { deployment, computer } = this
    let lastReason: string | undefined

    this.discovery = new Discovery(newcomer, {
      now: () => deployment.now,
      dialInterval,
      token: this.newDiskId.slice(0, 16),
      ask: async (url, question) => this.ask(url, question),
      sleep: async (duration) => this.sleep(duration),
      waiting: (reason) => {
        if (reason !== lastReason) deployment.note(computer.id, `waits: ${reason}`)
        lastReason = reason
      },
    })
    const decision = await this.discovery.run()

    deployment.note(
      computer.id,
      `decides to ${decision.type}${decision.type === 'join' ? ` as ${decision.identity.self}` : ''}`,
    )
    if (decision.type === 'resume') deployment.parts.checks.count('directories that were resumed')

    // A real process needs time to close its port, and to open it again as a member.
    this.discovery = undefined
    await this.sleep(deployment.choose(100))
    return decision
  }

  private assemble(identity: MemberIdentity): Replica {
    const { deployment, computer } = this
    const warn = (message: string): void => deployment.note(computer.id, message)
    const configuredUrls = Object.fromEntries(Object.entries(this.urls).map(([name, url]) => [name, [url]]))
    const { callTimeout } = deployment.parts.plan
    const own = configuredUrls[computer.name] ?? []

    const replica = new Replica({
      engine: deployment.parts.plan.engine,
      ports: this.ports,
      code: new MachineCode(deployment.parts.machine),
      settings: {
        ...smallMemberOptions,
        ...quickRetries,
        ...memberTimeouts(electionTimeout),
        ...identity,
        diskId: this.newDiskId,
        configuredUrls,
        changes: { patience: callTimeout, learners: 16 },
      },
      timing: crashFaultTiming,
      description: { name: computer.name, clientUrls: [], peerUrls: own },
      host: this.host(),
      perform: ignore,
      log: { debug: ignore, info: ignore, warn, error: warn },
      timeout: callTimeout,
      joinsAutomatically: true,
    })

    this.replica = replica
    this.handle = new Replicated(replica, {
      scheme: 'http',
      counters: () => ({ leaderChanges: 0, journalBytes: 0, journalSyncs: 0, journalSyncSeconds: 0 }),
      stop: async () => deployment.kill(computer),
    })
    return replica
  }

  private host(): MemberHost {
    const { ports, deployment } = this
    return {
      runtime: 'the simulator',
      enter: (call) => this.enter(call),
      now: () => ports.clock.now(),
      startTimer: (delay, ring) => this.startTimer(delay, ring),
      wallClock: () => Math.floor(deployment.now),
      seed: () => `${ports.random()} ${ports.random()}`,
      random: () => ports.random(),
    }
  }

  /** Runs the call as an event of this process. */
  private enter(call: () => void): void {
    if (this.isAlive) this.deployment.world.act(this.computer.id, call)
  }
}

function ignore(): void {}
