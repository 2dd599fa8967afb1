/** The encoding of the membership changes that a member forwards to its leader, and of the leader's refusals. */
import {
  Malformed,
  readList,
  readOptional,
  writeList,
  writeOptional,
  type ChangeRefused,
  type MembershipChange,
  type Reader,
  type Writer,
} from '../../core/index.ts'

/** Why a change was refused, either by the engine or by the member's own validation. The change is not in the log. */
export interface ChangeRefusal {
  readonly code: ChangeRefused['code'] | 'too-many-learners' | 'lost-disk' | 'malformed'
  /** A human-readable explanation. */
  readonly message: string
}

/** All refusal codes. A message between members carries a code as its position in this list. */
export const changeRefusals: readonly ChangeRefusal['code'][] = [
  'not-leader',
  'pending',
  'too-early',
  'unknown-member',
  'exists',
  'not-learner',
  'not-caught-up',
  'loses-quorum',
  'no-voters',
  'too-many-learners',
  'lost-disk',
  'malformed',
]

/** All types of change. A message between members carries a type as its position in this list. */
const types: readonly MembershipChange['type'][] = ['addVoter', 'addLearner', 'promote', 'demote', 'remove', 'update']
/**
 * The smallest size of an encoded change, with which `readList` rejects an impossible count. It is 1 byte for the type,
 * 4 for the length of the member's ID, and 1 for the flag that says whether a contact (the member's metadata) follows.
 */
const changeBytesMin = 6

export function writeChanges(changes: readonly MembershipChange[], out: Writer): void {
  writeList(changes, writeChange, out)
}

function writeChange(change: MembershipChange, out: Writer): void {
  out.u8(types.indexOf(change.type))
  out.text(change.id)
  writeOptional('contact' in change ? change.contact : undefined, (contact) => out.text(contact), out)
}

/** Throws `Malformed` for bytes that no member of this version writes. */
export function readChanges(input: Reader): MembershipChange[] {
  return readList(input, changeBytesMin, readChange)
}

function readChange(input: Reader): MembershipChange {
  const type = types[input.u8()]
  const id = input.text()
  const contact = readOptional(input, () => input.text())
  if (type === undefined) throw new Malformed('a change of unknown kind')

  switch (type) {
    case 'addVoter':
    case 'addLearner':
    case 'update':
      if (contact === undefined) throw new Malformed(`${type} without a contact`)
      return { type, id, contact }
    case 'promote':
      return contact === undefined ? { type, id } : { type, id, contact }
    case 'demote':
    case 'remove':
      if (contact !== undefined) throw new Malformed(`${type} with a contact`)
      return { type, id }
  }
}
