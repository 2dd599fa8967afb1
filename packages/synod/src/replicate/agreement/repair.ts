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

/** The files that a repair moves away: the member's copy of the replicated state, and what was derived from it. */
const movedFiles = /^(?:snapshot-|increment-|state\.sqlite|diverged-|outcomes$|unconfirmed$)/
/**
 * The files that stay in the data directory, such as the journal and the member's identity. They are copied to where
 * the state is moved, so that `backupFromDirectory` can still read the old state there.
 */
const copiedFiles = /^(?:journal-|kind-|(?:identity|peers|openings|watermarks|diverged|damaged)$)/

/**
 * Implements `repairFromPeers`, for a stopped member whose state is wrong or damaged. It moves that state to a
 * subdirectory, and returns the subdirectory's path. It also creates the file `repairing`, which tells the member at
 * its next start to get the state from a peer.
 *
 * A member does not start while its directory has a _verdict file_, named `diverged` or `damaged`. The repair keeps one
 * in place until its last step. So after an interruption the member does not start, and another call continues.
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

    const asideDirectory = await setAside(data)

    // `setAside` moves only the files of Synod's own storages. A custom storage may have others, so open the storage,
    // and check that it no longer finds a saved state.
    const { isByzantine } = faultModels[member.protocol]
    const storage = code.machine.open({ directory: data, isByzantine, checksum: nativeChecksum })
    try {
      if (storage.files?.saved() !== undefined)
        throw new Error(
          `the storage keeps its own files in ${data}: move them to ${asideDirectory}, and call this again`,
        )
    } finally {
      storage.close()
    }

    return await allowStart(data, asideDirectory)
  } finally {
    lock.release()
  }
}

/**
 * Throws unless enough other voters are running to form a quorum. A member does not vote while it is being repaired, so
 * without such a quorum its repair could never finish.
 */
async function checkQuorum(
  { self, cluster, protocol }: Member,
  urls: Readonly<Record<string, string>>,
  tls: ReturnType<typeof peerTls> | undefined,
): Promise<void> {
  // Ask each other member for its _introduction_: its cluster, its membership, and how much of the log it has decided.
  const others = Object.entries(urls).filter(([name]) => name !== nameIn(self))
  const responses = await Promise.all(
    others.map(async ([name, url]) => {
      const address = present(addressIn(url), 'the options have valid addresses')
      const response = await askForIntroduction(address, responseTimeoutMs, tls).catch((error: Error) => error)
      return { name, response }
    }),
  )

  // An address at which another cluster responds does not count.
  const running = responses.flatMap(({ name, response }) =>
    isError(response) || response.cluster !== cluster ? [] : { name, ...response },
  )

  // The member that has decided the most entries knows the newest membership.
  const mostRecent = running.toSorted((a, b) => b.decided - a.decided)[0]
  const voters = mostRecent?.membership.voters.map(nameIn) ?? []
  const runningVoters = running.filter(({ name }) => voters.includes(name))

  // With up to f Byzantine voters, a quorum is more than (voters + f) / 2. `witnesses` returns f + 1. For the other
  // engines f is 0, which gives a plain majority.
  const faultyMax = faultModels[protocol].witnesses(voters.length) - 1
  if (2 * runningVoters.length > voters.length + faultyMax) return

  const failures = responses.flatMap(({ name, response }) =>
    isError(response) ? `; ${name}: ${response.message}` : [],
  )
  throw new Error(
    `a repair needs a quorum of voters besides ${nameIn(self)} to be running and listed in \`members\`${failures.join('')}. ` +
      'Nothing was changed. If no quorum is intact, choose one member’s state with `backupFromDirectory`',
  )
}

/** Moves the state to the subdirectory `before-repair.partial`, and returns its path. `allowStart` renames it later. */
async function setAside(data: string): Promise<string> {
  const names = await readdir(data)
  const asideDirectory = join(data, 'before-repair.partial')

  // If this function is interrupted, the member must not start with half of its state. So make sure that there is a
  // verdict file.
  if (!Object.values(verdictFiles).some((name) => names.includes(name)))
    await writeFile(join(data, verdictFiles.corrupt), 'its repair was interrupted\n', { mode: 0o600 })
  await mkdir(asideDirectory, { recursive: true, mode: 0o700 })
  syncDirectory(data)

  for (const name of names.filter((file) => copiedFiles.test(file)))
    await copyDurably(join(data, name), join(asideDirectory, name))

  // An interrupted call may already have moved a file, and an attempt to start may then have created an empty database
  // with the same name. That one is deleted, so that it does not overwrite the real one.
  const alreadyMoved = await readdir(asideDirectory)
  for (const name of names.filter((file) => movedFiles.test(file)))
    await (alreadyMoved.includes(name) ? rm(join(data, name)) : rename(join(data, name), join(asideDirectory, name)))

  syncDirectory(asideDirectory)
  return asideDirectory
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
async function allowStart(data: string, asideDirectory: string): Promise<string> {
  // Each repair gets the next free number: `before-repair-1`, `before-repair-2`, and so on. Other files count as 0.
  const earlierNumbers = (await readdir(data)).map((name) => Number(/^before-repair-(\d+)$/.exec(name)?.[1] ?? 0))
  const finalDirectory = join(data, `before-repair-${Math.max(...earlierNumbers) + 1}`)
  await rename(asideDirectory, finalDirectory)

  // `repairing` must be durable before the verdict file is removed, or the member could start as if it needed no
  // repair.
  await writeFile(join(data, 'repairing'), '', { mode: 0o600 })
  syncDirectory(data)
  for (const name of Object.values(verdictFiles)) await rm(join(data, name), { force: true })
  syncDirectory(data)
  return finalDirectory
}
