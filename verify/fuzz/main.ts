/** `npm run fuzz`: feeds edited and random inputs to every decoder. */
import { runCommand } from './command.ts'

process.exitCode = await runCommand(process.argv.slice(2), {
  stdout: (text) => process.stdout.write(text),
  stderr: (text) => process.stderr.write(text),
})
