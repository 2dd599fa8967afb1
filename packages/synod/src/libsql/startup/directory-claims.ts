/**
 * Knows which data directories the clients in this process use. Clients with the same directory share its member.
 *
 * Programs also call `close` without awaiting it, as `@libsql/client` lets them, and then open the database again. The
 * new member must wait for the old one to stop, instead of finding the directory locked.
 *
 * @module
 */
import { existsSync, realpathSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { sharedWeakMap } from '../../core/index.ts'
import { StartFailed } from '../../runtime/index.ts'
import type { LibsqlClient } from '../client/client.ts'
import type { ClientSettings, OptionTexts } from './config.ts'
import type { ClientMember } from './client-member.ts'

// Hot reloading may load Synod again. Its copies use each other's claims, so the fields of these types must not change.

/** A member that uses a directory. */
export interface Claimant {
  readonly isStopping: boolean
  /** Resolves once the claim has been released. */
  readonly stopped: Promise<void>
  readonly optionTexts: OptionTexts
  attach(settings: ClientSettings): Attachment
}

/** One client's use of a member. */
export interface Attachment {
  /** Takes calls at any time. Closing the last such client stops the member. */
  readonly client: LibsqlClient
  /** The client that serves the calling code. Calls from `setup` must not wait for `setup`. */
  readonly callersClient: LibsqlClient
  readonly member: Promise<ClientMember>
  /** Whether the client was closed, or the member has failed. */
  readonly hasEnded: boolean
}

/** Resolves symbolic links in an absolute path, whose end need not exist yet. */
function keyOf(directory: string): string {
  if (existsSync(directory)) return realpathSync(directory)

  const parent = dirname(directory)
  return parent === directory ? directory : join(keyOf(parent), basename(directory))
}

/** The claims by the result of `keyOf`. */
function claims(): Map<string, Claimant> {
  const shared = sharedWeakMap<object, Map<string, Claimant>>('libsqlDirectories')
  const map = shared.get(globalThis) ?? new Map<string, Claimant>()
  shared.set(globalThis, map)
  return map
}

/** Returns the directory's running member, if it has one with the same options. */
export function memberToShare(directory: string, options: OptionTexts): Claimant | undefined {
  const holder = claims().get(keyOf(directory))
  if (holder === undefined || holder.isStopping) return undefined

  return differences(holder.optionTexts, options).length === 0 ? holder : undefined
}

function differences(running: OptionTexts, wanted: OptionTexts): string[] {
  return Object.keys({ ...running, ...wanted }).filter((name) => running[name] !== wanted[name])
}

/** Waits for an earlier member that is stopping. Throws `StartFailed` if one is running in the directory. */
export async function claimDirectory(directory: string, claimant: Claimant): Promise<void> {
  const holder = claims().get(keyOf(directory))
  if (holder?.isStopping === false) throw inUse(directory, holder, claimant)

  // Further clients can share the new member while it waits.
  claims().set(keyOf(directory), claimant)
  await holder?.stopped
}

export function releaseDirectory(claimant: Claimant): void {
  for (const [key, holder] of claims()) if (holder === claimant) claims().delete(key)
}

function inUse(directory: string, { optionTexts }: Claimant, { optionTexts: wanted }: Claimant): StartFailed {
  const conflict = `other values for ${differences(optionTexts, wanted).join(', ')}: pass the same options`

  const message = `${directory} is in use by a client in this process with ${conflict}, close it first, or restart the process`
  return new StartFailed(message, { code: 'locked', directory, pid: process.pid })
}
