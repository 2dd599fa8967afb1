import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { quoted } from '../../packages/server/src/base/shell.ts'
import { temporaryFolder } from '../../packages/server/test/fixtures/processes.ts'
import { refreshCommand } from '../../scripts/build/fresh-bundle.ts'
import { chartImages } from './cluster/images.ts'
import { installed } from './programs.ts'
import { serviceImages } from './web-service/images.ts'

// `npm run kubernetes:life [-- --keep | VITEST_ARGUMENTS]` and `npm run kubernetes:web-service [-- VITEST_ARGUMENTS]`:
// downloads and builds what the cluster needs, and then runs life.ts, web-service.ts or keep.ts in new network, mount
// and process namespaces. Nothing outlives them. See README.md.

const [suite, ...args] = process.argv.slice(2)

if (process.getuid?.() !== 0) {
  console.log('Only root can create the namespaces for the cluster.\n0 passed, 0 failed, 1 skipped')
  process.exit()
}
const PATH = `${dirname(installed('kubectl'))}:${process.env['PATH']}`
await refreshCommand()

// The namespaces have no route to a registry, so everything is cached before they are created.
if (suite === 'life') await chartImages()
else {
  installed('docker-compose')
  serviceImages()
}

using folder = temporaryFolder()
const program = args.includes('--keep')
  ? [process.execPath, ...process.execArgv, join(import.meta.dirname, 'keep.ts')]
  : ['vitest', 'run', `--config=${join(import.meta.dirname, 'life.config.ts')}`, `${suite}.ts`, ...args]
const unshare = ['--pdeathsig=KILL', 'unshare', '--net', '--pid', '--mount-proc', '--kill-child', ...program]
const env = { PATH, NO_COLOR: '1', HOME: folder.path, TMPDIR: folder.path, KUBECONFIG: join(folder.path, 'kubeconfig') }
const child = spawn('setpriv', unshare, { env, stdio: ['ignore', 'inherit', 'inherit'] })
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill('SIGKILL'))

const nsenter = `nsenter --target=${child.pid} --net --mount --pid=/proc/${child.pid}/ns/pid_for_children`
const variables = Object.entries(env).map((pair) => quoted(pair.join('=')))
const enter = `#!/bin/sh\nexec ${nsenter} env --chdir="$PWD" --ignore-environment ${variables.join(' ')} "$@"\n`
writeFileSync(join(folder.path, 'enter'), enter, { mode: 0o700 })

await once(child, 'exit')
process.exitCode = child.exitCode ?? 1
