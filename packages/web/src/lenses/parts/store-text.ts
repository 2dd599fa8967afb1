// Short labels for log entries, messages and client operations, for the protocols that replicate the key-value store
// in the playground: Raft, Multi-Paxos and PBFT.

import { crc32, decodeUtf8, isJoint, openFrame, type Codec, type Command, type Membership } from 'synod/internal/core'
import { readPeerMessage } from 'synod/internal/member'
import { Operations } from 'synod/internal/store'
import type { StoreOperation, StoreResult } from 'synod/internal/history'
import type { Access } from '../../recording/lens.ts'
import type { Meaning } from '../../recording/message.ts'
import { unnamed } from './json-text.ts'

/** What a log entry holds: a client's command, a membership, or neither if it is a no-op. */
interface Content {
  readonly command?: Command
  readonly membership?: Membership
}

/** Names a membership entry: `config a b c`, `joint config`, `learner d`, or `info d` if only metadata has changed. */
function membershipText(membership: Membership, previous: Membership | undefined): string {
  const { voters, learners, contacts } = membership
  if (isJoint(membership)) return 'joint config'

  const config = `config ${voters.join(' ')}`
  if (previous === undefined) return learners.length > 0 ? `learner ${learners.join(' ')}` : config
  if (isJoint(previous) || voters.join() !== previous.voters.join()) return config

  const added = learners.filter((id) => !previous.learners.includes(id))
  if (added.length > 0) return `learner ${added.join(' ')}`

  const updated = Object.keys(contacts).filter((id) => contacts[id] !== previous.contacts[id])
  return updated.length > 0 ? `info ${updated.join(' ')}` : config
}

/**
 * Whether a label comes from `membershipText`. A write to a key named `config` reads `config = 1`, and does not match.
 */
export function isMembershipText(text: string): boolean {
  return /^(joint config$|(learner|config|info) (?!=))/.test(text)
}

/** An entry's text for a narrow cell: `x=1`, `abc`, `joint`, `+d` or `info`. */
export function shortText(text: string): string {
  if (!isMembershipText(text)) return text.replaceAll(' ', '')

  const [kind = '', ...ids] = text.split(' ')
  if (kind === 'learner') return `+${ids.join('')}`
  return kind === 'config' ? ids.join('') : kind
}

/** Caches the labels. Commands never change, and logs and messages share them. */
const texts = new WeakMap<Command, string>()

/** A log entry's text. `nothing` names an empty entry, and `previous` is the membership before the entry. */
export function contentText({ command, membership }: Content, nothing: string, previous?: Membership): string {
  if (command !== undefined) return commandText(command)
  return membership === undefined ? nothing : membershipText(membership, previous)
}

export function commandText(command: Command): string {
  const cached = texts.get(command)
  if (cached !== undefined) return cached

  const text = describeCommand(command)
  texts.set(command, text)
  return text
}

function describeCommand(command: Command): string {
  const { bytes, origin } = command
  // Only the model checker's commands have no origin. They have no content to decode.
  if (origin === '') return unnamed(command)

  const labels: string[] = []
  for (const operations = new Operations(bytes); !operations.done;) {
    const operation = operations.take()
    if (!('type' in operation)) continue
    if (operation.type === 'put') labels.push(`${decodeUtf8(operation.key)} = ${decodeUtf8(operation.value)}`)
    else labels.push(operation.type)
  }
  return labels.join(', ')
}

/** Reads a frame between members. `meaningOf` reads the messages of the engine itself. */
export function frameMeaning<Message, Durable>(
  frame: Uint8Array,
  codec: Codec<Message, Durable>,
  meaningOf: (message: Message) => Meaning,
): Meaning {
  const wire = readPeerMessage(openFrame(frame, crc32), codec)
  if (wire.type === 'forward') return { kind: 'client', text: commandText(wire.command) }
  return wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
}

/** A client's operation on the store, in a plan. */
export function operationText(operation: unknown): string {
  const request = operation as StoreOperation
  switch (request.type) {
    case 'put':
      return `${request.key} = ${request.value}`
    case 'get':
      return `read ${request.key}`
    case 'delete':
      return `${request.type} ${request.key}`
    case 'txn':
    case 'compact':
    case 'observe':
    case 'within':
      return request.type
  }
}

/**
 * Tells the page's detector of stale reads which key and revision a response is about. `told` is a read's result.
 * Undefined unless the operation is a put, or a read of one key's latest value.
 */
export function accessOf(operation: unknown, response: string): Access | undefined {
  const request = operation as StoreOperation
  const isLatest = request.type === 'get' && request.end === undefined && request.revision === undefined
  if (request.type !== 'put' && !isLatest) return undefined

  const result = JSON.parse(response) as StoreResult
  const { key } = request
  if (result.type === 'put') return { key, revision: result.revision }
  if (result.type !== 'get') return undefined

  const [found] = result.kvs
  return { key, revision: result.revision, told: found === undefined ? `no ${key}` : `${key} = ${found.value}` }
}

/** The operation for the student's `count`th write. */
export function writeOf(count: number): StoreOperation {
  return { type: 'put', key: 'x', value: String(count) }
}
