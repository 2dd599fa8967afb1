import { constants, copyFile, mkdir, open, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { faultModels } from '../../assembly/names/index.ts'
import { isError, present } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { addressIn } from '../../member/index.ts'
import { certificatesIn } from '../../runtime/member-addresses.ts'
import { OwnCredentials } from '../../runtime/tls/own-credentials.ts'
import { peerTls } from '../../runtime/tls/peer-tls.ts'
import { askForIntroduction, lockDirectory, nativeChecksum, syncDirectory } from '../../runtime/index.ts'
import { memberIn } from '../backup/recover.ts'
import { checkKind } from '../kind-marker.ts'
import { nameIn } from '../names.ts'
import { checkOptions, silent, type ReplicateOptions } from '../options.ts'
import { verdictFiles } from './quarantine.ts'

type Member = Awaited<ReturnType<typeof memberIn>>

const responseTimeoutMs = 5000

/** The files that a repair moves away: the state, and what was derived from it. The journal stays. */
const movedFiles = /^(?:snapshot-|increment-|state\.sqlite|diverged-|outcomes$|unconfirmed$)/
/** The files that stay, and are also copied, because `backupFromDirectory` needs them to read the moved ones. */
const copiedFiles = /^(?:journal-|kind-|(?:identity|peers|openings|watermarks|diverged|damaged)$)/

/**
 * Implements `repairFromPeers`. It moves a stopped member's state to a subdirectory, and leaves the marker `repairing`,
 * so that the next start gets the state from a peer. Returns the subdirectory's path.
 *
 * If it is interrupted, the member does not start, and the next call continues.
 */
export async function repair<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): Promise<string> {
  const { urls } = checkOptions(options)
  const { data, node } = options
  const code = new MachineCode(options.machine)
  const member = await memberIn(data)
  if (nameIn(member.self) !== node)
    throw new TypeError(`data: ${data} belongs to member ${nameIn(member.self)}, not to ${node}`)

  const lock = await lockDirectory(data)
  try {
    checkKind(data, await readdir(data), code)
    const certificates = certificatesIn(options)
    const tls = certificates && peerTls(new OwnCredentials(certificates, silent), Object.keys(urls))
    await checkQuorum(member, urls, tls)

    const partial = await setAside(data)

    // `setAside` knows only the files of the built-in storages, so ask the storage whether it still has a state.
    const { isByzantine } = faultModels[member.protocol]
    const storage = code.machine.open({ directory: data, isByzantine, checksum: nativeChecksum })
    try {
      if (storage.files?.saved() !== undefined)
        throw new Error(`the storage keeps its own files in ${data}: move them to ${partial}, and call this again`)
    } finally {
      storage.close()
    }

    return await finish(data, partial)
  } finally {
    lock.release()
  }
}

/** Throws unless a quorum of the other voters runs. A member under repair does not vote, so it could never finish. */
async function checkQuorum(
  { self, cluster, protocol: engine }: Member,
  urls: Readonly<Record<string, string>>,
  tls: ReturnType<typeof peerTls> | undefined,
): Promise<void> {
  const others = Object.entries(urls).filter(([name]) => name !== nameIn(self))
  const responses = await Promise.all(
    others.map(async ([name, url]) => {
      const address = present(addressIn(url), 'the options have valid addresses')
      const response = await askForIntroduction(address, responseTimeoutMs, tls).catch((error: Error) => error)
      return { name, response }
    }),
  )

  const running = responses.flatMap(({ name, response }) =>
    isError(response) || response.cluster !== cluster ? [] : { name, ...response },
  )
  // The member that has decided the most entries knows the newest membership.
  const mostRecent = running.toSorted((a, b) => b.decided - a.decided)[0]
  const voters = mostRecent?.membership.voters.map(nameIn) ?? []
  const runningVoters = running.filter(({ name }) => voters.includes(name))
  const faulty = faultModels[engine].witnesses(voters.length) - 1
  if (2 * runningVoters.length > voters.length + faulty) return

  const failures = responses.flatMap(({ name, response }) =>
    isError(response) ? `; ${name}: ${response.message}` : [],
  )
  throw new Error(
    `a repair needs a quorum of voters besides ${nameIn(self)} to be running and listed in \`members\`${failures.join('')}. ` +
      'Nothing was changed. If no quorum is intact, choose one member’s state with `backupFromDirectory`',
  )
}

/** Moves the state to a subdirectory, and returns its path. */
async function setAside(data: string): Promise<string> {
  const names = await readdir(data)
  const partial = join(data, 'before-repair.partial')

  // A verdict file keeps the member from starting with half of its state.
  if (!Object.values(verdictFiles).some((name) => names.includes(name)))
    await writeFile(join(data, verdictFiles.corrupt), 'its repair was interrupted\n', { mode: 0o600 })
  await mkdir(partial, { recursive: true, mode: 0o700 })
  syncDirectory(data)

  for (const name of names.filter((file) => copiedFiles.test(file)))
    await copyDurably(join(data, name), join(partial, name))

  // A start after an interrupted call may have created an empty database, which must not replace the kept one.
  const kept = await readdir(partial)
  for (const name of names.filter((file) => movedFiles.test(file)))
    await (kept.includes(name) ? rm(join(data, name)) : rename(join(data, name), join(partial, name)))

  syncDirectory(partial)
  return partial
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE)
  const file = await open(to, 'r+')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}

/** Lets the member start again, and returns the final path of its old state. */
async function finish(data: string, partial: string): Promise<string> {
  const earlier = (await readdir(data)).map((name) => Number(/^before-repair-(\d+)$/.exec(name)?.[1] ?? 0))
  const kept = join(data, `before-repair-${Math.max(...earlier) + 1}`)
  await rename(partial, kept)

  await writeFile(join(data, 'repairing'), '', { mode: 0o600 })
  syncDirectory(data)
  for (const name of Object.values(verdictFiles)) await rm(join(data, name), { force: true })
  syncDirectory(data)
  return kept
}
