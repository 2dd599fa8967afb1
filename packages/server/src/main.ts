// The entry point of the `synod` command. It sets up the process, runs the command line, and sets the exit code.

import { reader } from './terminal/output.ts'
import { exitCodes } from './base/exit.ts'
import { run } from './cli/program.ts'

// A reader may close the pipe early, as in `synod get --prefix a | head`, which is not a failure. A full disk is one,
// but must not be reported as "not applied" after the cluster has applied a write.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  const isClosed = error.code === 'EPIPE'
  if (!isClosed) process.stderr.write(`synod: standard output cannot be written: ${error.message}\n`)
  if (!reader.needed) return

  if (isClosed) process.exit()
  process.exit(reader.waitsForWrite ? exitCodes.unknown : exitCodes.failed)
})

// There is nowhere else to report this error, and a server must keep running.
process.stderr.on('error', () => undefined)

// Without a handler, Node.js opens its debugger to every local user. Log rotation scripts often send this signal.
process.on('SIGUSR1', () => undefined)

// The bundle is CommonJS, which has no top-level await. A command that never finishes must still not exit with 0.
process.once('beforeExit', () => (process.exitCode ??= exitCodes.unknown))
void run(process.argv, process.env).then((code) => (process.exitCode = code))
