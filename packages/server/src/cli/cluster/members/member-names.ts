import { printable } from 'synod/internal/core'
import { CommandError, UsageError } from '../../../base/exit.ts'
import type { Member } from '../../../proto/message-types.ts'
import { hexadecimal } from '../../../base/identity.ts'

// How the `member` commands find the member that a user names, and how they show one.

/** A member as `--json` prints it. */
export function memberJson({ id, name, peerUrls, clientUrls, isLearner }: Member): object {
  return { id: hexadecimal(id), name, peerUrls, clientUrls, isLearner }
}

export function idWithName({ id, name }: Member): string {
  return name === '' ? hexadecimal(id) : `${hexadecimal(id)} (${printable(name)})`
}

/** Finds a member by its unique name, or else by its hexadecimal ID. */
export function findMember(text: string, members: readonly Member[]): Member {
  const byName = members.filter((member) => member.name === text)
  if (byName.length > 1) throw new UsageError(`${byName.length} members are named ${text}: use the member ID`)

  const digits = text.replace(/^0x/i, '')
  const id = /^[0-9a-f]{1,16}$/i.test(digits) ? BigInt(`0x${digits}`) : undefined
  const found = byName[0] ?? members.find((member) => member.id === id)
  if (found !== undefined) return found

  const known = members.map((member) => idWithName(member)).join(', ')
  throw new CommandError(`there is no member ${text}: the members are ${known}${unnamedMembersHint(members)}`)
}

/** The name that was given to `member add` may belong to a member that has not published it yet. */
function unnamedMembersHint(members: readonly Member[]): string {
  const unnamed = members.filter(({ name }) => name === '')
  if (unnamed.length === 0) return ''
  const listed = unnamed.map(({ id, peerUrls }) => `${hexadecimal(id)} at ${peerUrls.join(', ')}`).join('; ')
  return `. A member has no name until it has started and joined, so use its ID: ${listed}`
}
