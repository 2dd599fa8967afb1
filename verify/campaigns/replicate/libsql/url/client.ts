import type { Access } from '../../../../../packages/synod/src/libsql/hrana/access.ts'
import { decodeBaton } from '../../../../../packages/synod/src/libsql/hrana/baton.ts'
import { pause } from '../../trial.ts'
import { chooseFrom } from '../caller.ts'
import type { LibsqlTrial } from '../trial.ts'
import type { Balancer, Burst } from './balancer.ts'
import type { Commits } from './commits.ts'
import { Composer } from './composer.ts'
import type { Demand } from './connection-model.ts'
import { invalidVariantOf } from './invalid-requests.ts'
import type { Mix, UrlPlan } from './plan.ts'
import { tokens, type HttpRequest } from './server.ts'
import { SizeModel } from './size-model.ts'
import { rollback, type Statement } from './statements.ts'
import { failuresIn, StreamModel, type Sending } from './stream-model.ts'
import { messageJson, parseResponse, statementsOf, type Message } from './wire.ts'

export interface ClientParts {
  readonly trial: LibsqlTrial
  readonly plan: UrlPlan
  readonly balancer: Balancer
  readonly commits: Commits
}

export interface Habits {
  readonly mixes: readonly Mix[]
  /** If it is set, the client waits for this before each message. */
  readonly nextBurst?: () => Promise<Burst>
}

/** Longer than some plans' idle time, together with the interval at which a member looks for idle streams. */
const longPauseMsMax = 1600
/** How many more messages a client sends to end its transaction. */
const extraMessagesMax = 4
const messagesPerInvalidOne = 25
const transcriptLineMax = 4000
/** The weight of rebuilds in the mix of a client with the migration token. */
const rebuildsOfMigrator = 30

/** The client of one stream. */
export class StreamClient {
  private readonly parts: ClientParts
  private readonly habits: Habits
  private readonly mix: Mix
  private readonly name: string
  private readonly model: StreamModel
  private readonly sizes: SizeModel
  /** A careless client goes on after an error, instead of rolling back. */
  private readonly isCareless: boolean
  /** The messages and responses so far, for the report of a failure. */
  private readonly transcript: string[] = []
  private baton: string | null = null
  private access: Access
  private isLocal = false
  private hasMetError = false
  private isEnded = false

  constructor(parts: ClientParts, habits: Habits) {
    const { trial, plan, commits } = parts
    this.parts = parts
    this.habits = habits
    this.name = trial.newId('stream')
    this.isCareless = trial.replicas.choose(2) === 0

    const hasSpecialToken = plan.hasTokens && trial.replicas.choose(plan.streamsPerSpecialToken) === 0
    this.access = hasSpecialToken ? chooseFrom<Access>(trial.replicas, ['read', 'migrate']) : 'write'

    const isMigrator = this.access === 'migrate'
    const mix = chooseFrom(trial.replicas, habits.mixes)
    this.mix = isMigrator ? { ...mix, requests: { ...mix.requests, rebuild: rebuildsOfMigrator } } : mix

    this.sizes = new SizeModel(parts.balancer.hasFaults ? plan.strictLimits : {})
    this.model = new StreamModel({
      stream: this.name,
      isMigrator,
      mayLoseObjects: parts.balancer.hasFaults || !trial.plan.keepsLog,
      plan,
      commits,
      checks: trial.checks,
      demand: this.demand,
      sizes: this.sizes,
    })
  }

  private get isReadOnly(): boolean {
    return this.access === 'read'
  }

  private note(line: string): void {
    this.transcript.push(line.slice(0, transcriptLineMax))
  }

  private readonly describe = (): string => this.transcript.join('\n')

  private readonly demand: Demand = (guarantee, holds, problem) =>
    this.parts.trial.checks.demand(guarantee, holds, () => `${problem}\n${this.describe()}`)

  /** Uses the stream until it is closed or abandoned. */
  async run(): Promise<void> {
    const { trial, plan, balancer } = this.parts
    const { replicas } = trial

    for (let left = chooseFrom(replicas, [1, 1, 2, 4, 8]); !this.isEnded && left > -extraMessagesMax; left--) {
      const burst = await this.habits.nextBurst?.()
      await this.send(this.nextMessage(left), burst)
      if (balancer.meets('long pause')) await pause(trial, longPauseMsMax)

      // Whoever has only the read-only token may come by another client's baton.
      const mayChangeToken = plan.hasTokens && balancer.hasFaults && this.access === 'write'
      if (mayChangeToken && replicas.choose(100) === 0) this.access = 'read'
    }

    // A client that abandons its transaction would make the others wait, and may do so only during the faults.
    const close: Message = { endpoint: 'pipeline', requests: [{ type: 'close' }] }
    while (!this.isEnded) await this.send(close)
  }

  private nextMessage(left: number): Message {
    const { trial, plan, commits } = this.parts
    const { savepoints, stored } = this.model

    if (this.hasMetError && !this.isCareless && savepoints.length > 0)
      return { endpoint: 'pipeline', requests: [{ type: 'execute', statement: rollback }] }

    const composer = new Composer(trial.replicas, this.mix, {
      stream: this.name,
      savepoints,
      stored,
      hasDeferredKey: plan.hasDeferredKey,
      newWriteId: () => commits.newId(this.describe),
      newNumber: () => trial.now(),
    })
    return composer.compose({ isLast: left <= 1 })
  }

  private async send(message: Message, burst?: Burst): Promise<void> {
    const { trial, plan, balancer } = this.parts
    const json = messageJson(message, this.baton)
    const authorization = `Bearer ${tokens[this.access]}`
    const request = { endpoint: message.endpoint, headers: { host: 'localhost', authorization }, body: bodyOf(json) }

    const isInvalid = trial.replicas.choose(messagesPerInvalidOne) === 0
    if (isInvalid) return this.sendInvalid(invalidVariantOf(request, plan, trial.replicas))

    const began = trial.now()
    trial.checks.count('URL: messages')
    this.note(`> (${this.access}) ${JSON.stringify({ ...json, baton: undefined })}`)
    this.sizes.noteSent(message, this.baton !== null && decodeBaton(this.baton).isInTransaction, this.isReadOnly)

    const delivery = { isRepeatable: this.isRepeatable(message), endsTransaction: this.endsTransaction(message), burst }
    const response = await balancer.send(request, delivery)

    this.note(`< ${response?.body ?? 'no response'}`)
    this.isLocal ||= response?.readsLocally === true
    const { isReadOnly, isLocal, faultCodes } = this
    const sending = { began, isReadOnly, isLocal, hasFaults: balancer.hasFaults, faultCodes }
    if (response === undefined) return this.followUnanswered(message, sending)

    // Nothing of such a message may run, and its baton stays valid.
    const mayBeTooLarge = balancer.hasFaults && plan.strictLimits.requestCost !== undefined
    if (response.status === 413 && mayBeTooLarge) return trial.checks.count('URL: requests that were too large')

    this.demand('a statement at the URL has its own result or error', response.status === 200, response.body)

    const parsed = parseResponse(message.endpoint, response.body)
    this.model.follow(message, parsed, sending)
    this.baton = parsed.baton
    this.isEnded = parsed.baton === null
    this.hasMetError = parsed.replies.flatMap(failuresIn).length > 0
  }

  /** Nothing of it may run, and its baton stays valid. */
  private async sendInvalid(request: HttpRequest): Promise<void> {
    this.note(`> (invalid) ${JSON.stringify(request.headers)} ${Buffer.from(request.body).toString()}`)

    const { status = 400, body = '' } = (await this.parts.balancer.send(request, { isRepeatable: true })) ?? {}
    this.demand('an invalid message gets a status from 400 to 499', status >= 400 && status < 500, body)
  }

  private followUnanswered(message: Message, sending: Sending): void {
    const { checks, replicas } = this.parts.trial
    this.model.followUnanswered(message, sending)
    this.hasMetError = true

    this.isEnded = replicas.choose(4) === 0
    if (!this.isEnded) checks.count('URL: messages with the baton of an unanswered one')
  }

  /** A message without an owner has no identity, so each copy of it would append its entries. */
  private isRepeatable({ requests }: Message): boolean {
    const hasOwner = this.baton !== null && decodeBaton(this.baton).place !== undefined
    return hasOwner || !requests.flatMap(statementsOf).some(({ meaning }) => meaning.type === 'append')
  }

  private endsTransaction({ requests }: Message): boolean {
    const isEnding = ({ meaning: { type } }: Statement): boolean =>
      type === 'commit' || type === 'rollback' || type === 'release'
    return this.model.savepoints.length > 0 && requests.flatMap(statementsOf).some(isEnding)
  }

  private get faultCodes(): string[] {
    const { balancer } = this.parts

    return [
      ...(balancer.hasFaults ? ['SQLITE_BUSY', 'SYNOD_OUTCOME_UNKNOWN'] : []),
      ...(this.isReadOnly ? ['SQLITE_READONLY'] : []),
    ]
  }
}

function bodyOf(json: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(json))
}
