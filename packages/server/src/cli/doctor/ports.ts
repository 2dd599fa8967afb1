import { readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { whyUnusable, type Address } from '../../config/addresses.ts'
import { ok, problem, unknown } from './finding.ts'
import type { Finding } from './finding.ts'

/**
 * For `synod doctor`: checks whether a member could listen on the address, and if not, who uses it. `memberPid` is the
 * process that uses the data directory, if any. `replacesEtcd` is set with `--etcd`, when etcd may still hold the port.
 */
export async function checkPort(
  flag: string,
  address: Address,
  memberPid: number | undefined,
  replacesEtcd: boolean,
): Promise<Finding> {
  const { host, port, url } = address
  // An address with a path is a Unix socket.
  if (address.path !== undefined) return ok('socket', `${flag} ${url} is checked only when the member starts`)

  const checkName = `port ${port}`
  const errorCode = await tryToListen(host, port)
  if (errorCode === undefined) return ok(checkName, `${flag} ${url} is free`)
  if (errorCode !== 'EADDRINUSE') {
    return problem(
      checkName,
      `${flag} ${url} ${whyUnusable[errorCode] ?? `cannot be listened on (${errorCode})`}`,
      'choose another address',
    )
  }

  // The port is taken. That is fine if it is held by this member itself, or by the etcd that the member will replace.
  const listener = findListener(port)
  if (listener !== undefined && listener.pid === memberPid)
    return ok(checkName, `${flag} ${url} is in use by this member (process ${listener.pid})`)
  if (replacesEtcd && listener === undefined)
    return unknown(checkName, `${flag} ${url} is in use, probably by etcd (run as root to see)`)
  if (replacesEtcd && listener?.name.startsWith('etcd') === true)
    return ok(checkName, `${flag} ${url} is in use by etcd (process ${listener.pid})`)
  const who =
    listener === undefined ? 'another process (run as root to see which)' : `process ${listener.pid} (${listener.name})`
  return problem(checkName, `${flag} ${url} is in use by ${who}`, 'stop that process, or choose another port')
}

/** Listens briefly. Returns the error code, or undefined on success. */
async function tryToListen(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer()
    server.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message))
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(undefined)))
  })
}

/** Finds the process that listens on the port. Works only on Linux, and only if this user may inspect the process. */
function findListener(port: number): { readonly pid: number; readonly name: string } | undefined {
  const inodes = new Set(['tcp', 'tcp6'].flatMap((table) => listeningInodes(table, port)))
  if (inodes.size === 0) return undefined

  // Each process's open files are links in /proc/PID/fd. A link to a socket reads "socket:[INODE]".
  for (const pid of entriesOf('/proc').filter((name) => /^\d+$/.test(name))) {
    for (const descriptor of entriesOf(`/proc/${pid}/fd`)) {
      const link = tryToRead(() => readlinkSync(`/proc/${pid}/fd/${descriptor}`)) ?? ''
      const inode = /^socket:\[(\d+)\]$/.exec(link)?.[1]
      if (inode === undefined || !inodes.has(inode)) continue
      return { pid: Number(pid), name: tryToRead(() => readFileSync(`/proc/${pid}/comm`, 'utf8').trim()) ?? '?' }
    }
  }
  return undefined
}

/**
 * Returns the inode numbers of the sockets that listen on this port. `table` is a file in /proc/net with one socket per
 * line. There, an address ends in its port as four hexadecimal digits, and the state 0A means "listening".
 */
function listeningInodes(table: string, port: number): string[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`
  const text = tryToRead(() => readFileSync(`/proc/net/${table}`, 'utf8')) ?? ''
  return text.split('\n').flatMap((line) => {
    const fields = line.trim().split(/\s+/)
    const localAddress = fields[1]
    const state = fields[3]
    const inode = fields[9]
    const isListening = localAddress?.endsWith(suffix) === true && state === '0A'
    return isListening ? (inode ?? []) : []
  })
}

function entriesOf(directory: string): string[] {
  return tryToRead(() => readdirSync(directory)) ?? []
}

/** Reads from /proc. Returns undefined on failure, as when the process has exited or belongs to another user. */
function tryToRead<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
