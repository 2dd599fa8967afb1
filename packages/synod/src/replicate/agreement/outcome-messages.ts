import type { Thrown } from '../../machine/index.ts'
import type { Verdict } from './verdicts.ts'

// The messages with which the `OutcomeGuard` halts a member whose `apply` treats a command differently than before its
// restart, or than on the other members. Each says what the operator must do. A `command` is a command's number.

/** `apply` throws for a command that was applied before. `appliedWhere` is a phrase such as "before this restart". */
export function nowThrowsMessage(command: number, appliedWhere: string, { name, message }: Thrown): string {
  return (
    `command ${command} was applied ${appliedWhere}, but ` +
    `now \`apply\` throws ${name} ${JSON.stringify(message.slice(0, 200))}. Its caller may have been ` +
    'told that it succeeded: start this member with a version of `apply` that accepts the command'
  )
}

/**
 * The members have voted on a command, and their `verdict` is the opposite of what this member did. `isSaved` says that
 * this member's outcome is already in a state on its disk, so that a restart cannot correct it.
 */
export function overruledMessage(command: number, verdict: Verdict, isSaved: boolean): string {
  const cause =
    verdict === 'rejected'
      ? `this member applied command ${command}, but a majority rejected it: they run different versions of \`apply\`. ` +
        'The command does not count, even if this member acknowledged it'
      : `this member rejected command ${command}, but the other members applied it: they run different versions of \`apply\``
  if (isSaved) return `${cause}. Its saved state already contains the outcome`
  return verdict === 'rejected'
    ? `${cause}. Restart this member, which will then skip the command, and do not propose such commands until all ` +
        'members run the same version'
    : `${cause}. Restart this member with their version`
}

/** Takes the place of the two messages above for a machine without commands, which has no `apply`. */
export function writesDifferMessage(command: number, thrown?: Thrown): string {
  const error = thrown === undefined ? '' : `: ${JSON.stringify(thrown.message.slice(0, 200))}`
  return (
    `transaction ${command} has succeeded in one place, and failed when a member repeated it${error}. If ` +
    'this member stops again after a restart, use `repairFromPeers`'
  )
}

export function noVerdictMessage(command: number, { name, message }: Thrown): string {
  return (
    `\`apply\` has changed, and throws ${name} ${JSON.stringify(message.slice(0, 200))} at command ${command}, which ` +
    'was in flight when the members stopped. The previous code may have acknowledged it: start the members with that ' +
    'code once, and then deploy the new code one member at a time'
  )
}

export function wrongSnapshotMessage(command: number): string {
  return (
    `this member and the majority disagree on whether command ${command} was applied, and this member's snapshot already ` +
    'contains its outcome'
  )
}
