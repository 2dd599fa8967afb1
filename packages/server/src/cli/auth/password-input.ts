// Reads passwords for the command line: from a hidden prompt on a terminal, or else from a line of standard input.

import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { asText } from '../../terminal/key-text.ts'

export interface UserOptions {
  /** `name`, or `name:password`. */
  readonly user?: string
  readonly password?: string
}

/** Prompts on the terminal without echo. Returns undefined at the end of input. */
async function askHidden(question: string): Promise<string | undefined> {
  // readline echoes each character to its output, so discard that.
  const output = new Writable({ write: (_piece, _encoding, done) => done() })
  const lines = createInterface({ input: process.stdin, output, terminal: true, historySize: 0 })
  process.stderr.write(question)

  let isInterrupted = false
  const line = await new Promise<string | undefined>((resolve) => {
    lines.once('line', resolve)
    lines.once('close', () => resolve(undefined))
    lines.once('SIGINT', () => {
      isInterrupted = true
      lines.close()
    })
  })

  // Restores the terminal's mode.
  lines.close()
  process.stderr.write('\n')
  if (isInterrupted) process.exit(exitCodes.interrupted)
  return line
}

const lineBytesMax = 1_000_000

/**
 * Reads the first line of `input`. Throws `UsageError` if it is not UTF-8, because replacing the invalid bytes would
 * set a different password.
 */
export async function readPasswordLine(input: AsyncIterable<Buffer>): Promise<string> {
  let bytes = Buffer.alloc(0)
  for await (const piece of input) {
    bytes = Buffer.concat([bytes, piece])
    if (piece.includes('\n')) break
    if (bytes.length > lineBytesMax) throw new UsageError('the password on standard input is longer than 1 MB')
  }

  const lineEnd = bytes.includes('\n') ? bytes.indexOf('\n') : bytes.length

  // Some Windows tools write UTF-16, which can pass for valid UTF-8 and would set the wrong password. Zero bytes give
  // it away. A password in a non-Latin script may have none itself, but the UTF-16 newline is the bytes 0A 00, so the
  // search includes the newline and the byte after it.
  if (bytes.subarray(0, lineEnd + 2).includes(0))
    throw new UsageError('the password on standard input is not UTF-8: it has a zero byte, as UTF-16 does')

  const line = asText(bytes.subarray(0, lineEnd))
  if (line === undefined) throw new UsageError('the password on standard input is not UTF-8')
  // Remove a byte-order mark and the carriage return of a Windows line ending.
  return line.replaceAll(/^\uFEFF|\r$/g, '')
}

/**
 * Reads a new password from the terminal or standard input, which keeps it out of the process list and shell history.
 */
export async function readNewPassword(user: string): Promise<string> {
  const isTerminal = process.stdin.isTTY
  const password = isTerminal ? await askHidden(`New password for ${user}: `) : await readPasswordLine(process.stdin)
  if (password === undefined || password === '')
    throw new UsageError('no password given: provide it as a line on standard input')

  if (isTerminal && (await askHidden('Repeat the password: ')) !== password)
    throw new UsageError('the two passwords differ: nothing was changed')
  return password
}

/** Prompts for the password if `--user` has none and there is a terminal. */
export async function withPassword<Options extends UserOptions>(options: Options): Promise<Options> {
  const { user = '', password } = options
  const needsPassword = user !== '' && !user.includes(':') && password === undefined
  if (!needsPassword || !process.stdin.isTTY) return options

  return { ...options, password: (await askHidden(`Password for ${user}: `)) ?? '' }
}
