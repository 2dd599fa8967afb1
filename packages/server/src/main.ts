// The entry point of the `synod` command. It sets up the process, runs the command line, and sets the exit code.

import { reader } from './terminal/output.ts'
import { exitCodes } from './base/exit.ts'
import { run } from './cli/program.ts'

// Standard output can fail in two ways. The program that reads it, such as `head`, may close the pipe early, which is
// not a failure. Any other error, such as a full disk, is one.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  const isClosed = error.code === 'EPIPE'
  if (!isClosed) process.stderr.write(`synod: standard output cannot be written: ${error.message}\n`)

  // Each command sets `reader.needed` if it is pointless once nobody reads its output. Other commands keep running.
  if (!reader.needed) return

  if (isClosed) process.exit()

  // If the output reports a write to the cluster, that write may have been applied. The exit code `failed` would tell a
  // script that it was not.
  process.exit(reader.hasWrittenToCluster ? exitCodes.unknown : exitCodes.failed)
})

// If standard error fails, there is nowhere left to report that, and a server must keep running.
process.stderr.on('error', () => undefined)

// Log rotation scripts often send SIGUSR1. Without a handler, Node.js would open its debugger to every local user.
process.on('SIGUSR1', () => undefined)

// If a command waits for something that can never happen, Node.js runs out of work and exits with 0, which would mean
// success. The command has set no exit code in that case, so report that its outcome is unknown.
process.once('beforeExit', () => {
  process.exitCode ??= exitCodes.unknown
})

// The program is bundled as CommonJS, which has no top-level await.
void run(process.argv, process.env).then((code) => (process.exitCode = code))
