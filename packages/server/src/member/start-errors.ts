import type { MemberIdentity } from 'synod/internal/assembly'
import type { Halt, Logger, Membership } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import { HaltedAtStart, StartFailed } from 'synod/internal/runtime'
import type { ServerConfig } from '../config/server-config.ts'
import { CommandError, exitCodes } from '../base/exit.ts'
import { wrongKey } from './member-keys.ts'
import { advertisedPeerUrls, hasOtherInitialMembers } from './member-identity.ts'

// The errors with which a member refuses to start. Each tells the operator which flag or directory is at fault.

/** The member has halted, and will halt again unless the cause is fixed. If it was removed, the exit code is 0. */
export class MemberHalted extends CommandError {
  readonly code: Halt['code']
  constructor(message: string, { code }: Halt) {
    super(message, code === 'removed' ? exitCodes.ok : exitCodes.failed)
    this.code = code
  }
}

/** Throws a `CommandError` if the settings belong to a different member than the directory does. */
export function checkDirectory(
  config: ServerConfig,
  identity: MemberIdentity,
  membership: Membership,
  log: Logger,
): void {
  const { directory, name } = config
  const { cluster, self } = identity
  const { contacts } = membership
  const { name: storedName } = readContact(contacts[self])

  // A member may be renamed, but not to the name of another member. The stored name is empty until it is first
  // published.
  const isRenamed = storedName !== '' && storedName !== name
  const isTaken = Object.entries(contacts).some(([id, contact]) => id !== self && readContact(contact).name === name)
  if (isRenamed && isTaken) {
    throw new CommandError(
      `--data-dir ${directory} has the data of member ${storedName}, but --name is ${name}, which is another ` +
        'member of the same cluster: start each member on its own directory',
    )
  }

  const refused = wrongKey(config, identity, membership)
  if (refused !== undefined) throw refused

  if (hasOtherInitialMembers(config, identity)) {
    log.warn(
      `${directory} has data, so this is still member ${self} of cluster ${cluster}. --initial-cluster or its token has changed ` +
        "since the first start, and is used only to find the members' current addresses",
    )
  }

  warnIfMoved(config, identity, readContact(contacts[self]).peerUrls, log)
}

/** Warns if the membership has none of the peer URLs in the flags, because the peers may then refuse this member. */
function warnIfMoved(config: ServerConfig, identity: MemberIdentity, recorded: readonly string[], log: Logger): void {
  const advertised = advertisedPeerUrls(config)
  const hasMoved = advertised.length > 0 && recorded.length > 0 && !advertised.some((url) => recorded.includes(url))
  if (!hasMoved) return

  // Otherwise the flags may be the ones that are out of date, and publishing them would undo a `member update`.
  const publishesItself = hasOtherInitialMembers(config, identity)
  const condition = publishesItself
    ? 'The member will record the new address itself. If it finds no leader'
    : 'If the settings are right'
  log.warn(
    `this member's peer address is ${advertised.join()} in its settings, but ${recorded.join()} in its copy of the ` +
      `membership. ${condition}, run: synod member update ${config.name} --peer-urls ${advertised.join()}`,
  )
}

/** Turns an error that the operator can fix into one that names the flag. */
export async function explainFailedStart(
  error: unknown,
  { directory }: ServerConfig,
  explainHalt: (halt: Halt) => Promise<Halt>,
): Promise<unknown> {
  if (error instanceof HaltedAtStart) {
    const halt = await explainHalt(error.halt)
    return new MemberHalted(`${directory}: ${halt.message}`, halt)
  }
  if (!(error instanceof StartFailed)) return error

  const flag = error.detail.code === 'address' ? '--listen-peer-urls' : '--data-dir'
  return new CommandError(`${flag}: ${error.message}`)
}
