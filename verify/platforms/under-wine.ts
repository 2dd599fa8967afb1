import { spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './programs.ts'
import { nodeForWindows, unpackedWine, whyWineIsUnavailable } from './wine.ts'

// Runs main.ts with Node.js for Windows, under Wine. An argument selects checks by name.

const obstacle = whyWineIsUnavailable()
if (obstacle === undefined) process.exitCode = runChecks()
else console.log(`skipped all checks, because ${obstacle}\n0 passed, 0 failed, 1 skipped`)

function runChecks(): number {
  const { loader, server } = unpackedWine()
  const nodeFolder = nodeForWindows()
  const prefix = join(root, '.cache/windows/prefix')
  mkdirSync(prefix, { recursive: true })
  const env = {
    ...process.env,
    LANG: 'C.UTF-8',
    WINEPREFIX: prefix,
    WINESERVER: server,
    WINEPATH: `Z:${nodeFolder.replaceAll('/', '\\')}`,
    WINEDEBUG: '-all',
    // Wine would offer to download .NET and a browser, and add entries to the desktop's menu.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
  }

  const node = [join(nodeFolder, 'node.exe'), join(import.meta.dirname, 'main.ts'), ...process.argv.slice(2)]

  // Under Wine, Node.js cannot write to a pipe of the host.
  const logFile = join(root, '.cache/windows/check.log')
  console.log(`Running under Wine. Until it ends, its output goes to ${logFile}`)
  const log = openSync(logFile, 'w')
  const { status, error } = spawnSync(loader, node, { env, stdio: ['ignore', log, log] })
  closeSync(log)
  if (error !== undefined) throw error
  process.stdout.write(readFileSync(logFile))

  // Ends the programs of this prefix: Wine's services, and any that a failed check has left.
  spawnSync(server, ['--kill'], { env })
  return status ?? 1
}
