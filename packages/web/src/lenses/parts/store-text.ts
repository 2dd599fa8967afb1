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

/**
 * Labels a membership entry by what it changes, compared with the `previous` membership:
 * - `joint config`: a change of the voters begins.
 * - `config a b c`: these are the voters now. This is also the label if nothing more specific applies.
 * - `learner d`: a learner is added.
 * - `info d`: only the member's contact information has changed.
 */
function membershipText(membership: Membership, previous: Membership | undefined): string {
  const { voters, learners, contacts } = membership
  if (isJoint(membership)) return 'joint config'

  // With nothing to compare with, as for an entry in a message, assume that any learners are new.
  const votersText = `config ${voters.join(' ')}`
  if (previous === undefined) return learners.length > 0 ? `learner ${learners.join(' ')}` : votersText

  const changesVoters = isJoint(previous) || voters.join() !== previous.voters.join()
  if (changesVoters) return votersText

  const addedLearners = learners.filter((id) => !previous.learners.includes(id))
  if (addedLearners.length > 0) return `learner ${addedLearners.join(' ')}`

  const updatedMembers = Object.keys(contacts).filter((id) => contacts[id] !== previous.contacts[id])
  return updatedMembers.length > 0 ? `info ${updatedMembers.join(' ')}` : votersText
}

/**
 * Whether a label comes from `membershipText`. A write to a key named `config` reads `config = 1`, and does not match.
 */
export function isMembershipText(text: string): boolean {
  return /^(joint config$|(learner|config|info) (?!=))/.test(text)
}

/** Shortens a label for a narrow cell: `x = 1` to `x=1`, `config a b c` to `abc`, and `learner d` to `+d`. */
export function shortText(text: string): string {
  if (!isMembershipText(text)) return text.replaceAll(' ', '')

  const [kind = '', ...ids] = text.split(' ')
  if (kind === 'learner') return `+${ids.join('')}`
  return kind === 'config' ? ids.join('') : kind
}

/** Caches the labels of commands. Commands never change, and logs and messages share them. */
const labelCache = new WeakMap<Command, string>()

/** Labels a log entry. `previous` is the membership before the entry. */
export function contentText({ command, membership }: Content, noOpText: string, previous?: Membership): string {
  if (command !== undefined) return commandText(command)
  return membership === undefined ? noOpText : membershipText(membership, previous)
}

export function commandText(command: Command): string {
  const cached = labelCache.get(command)
  if (cached !== undefined) return cached

  const text = describeCommand(command)
  labelCache.set(command, text)
  return text
}

function describeCommand(command: Command): string {
  const { bytes, origin } = command
  // Only the model checker's commands have no origin. They have no content to decode.
  if (origin === '') return unnamed(command)

  // A command is a batch of encoded operations. One that cannot be decoded has no `type`, and gets no label.
  const labels: string[] = []
  const operations = new Operations(bytes)
  while (!operations.done) {
    const operation = operations.take()
    if (!('type' in operation)) continue

    if (operation.type === 'put') labels.push(`${decodeUtf8(operation.key)} = ${decodeUtf8(operation.value)}`)
    else labels.push(operation.type)
  }
  return labels.join(', ')
}

/**
 * Labels an encoded message between members. The protocol's own messages are passed to `meaningOf`. The others either
 * forward a client's command to the leader, or are housekeeping.
 */
export function frameMeaning<Message, Durable>(
  frame: Uint8Array,
  codec: Codec<Message, Durable>,
  meaningOf: (message: Message) => Meaning,
): Meaning {
  const wire = readPeerMessage(openFrame(frame, crc32), codec)
  if (wire.type === 'forward') return { kind: 'client', text: commandText(wire.command) }
  return wire.type === 'protocol' ? meaningOf(wire.message) : { kind: 'other', text: wire.type }
}

/** Labels an operation that a simulated client sends. Unlike a command, it is not encoded. */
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
 * Extracts what the page needs to detect stale reads: the key, the store's revision and, for a read, the result that
 * the client was `told`. Undefined unless the operation is a put, or a read of one key's latest value.
 */
export function accessOf(operation: unknown, response: string): Access | undefined {
  const request = operation as StoreOperation
  const readsLatestOfOneKey = request.type === 'get' && request.end === undefined && request.revision === undefined
  if (request.type !== 'put' && !readsLatestOfOneKey) return undefined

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
