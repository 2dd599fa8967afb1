import { spawnSync } from 'node:child_process'
import { Checklist } from '../checklist.ts'
import { installed } from '../kubernetes/programs.ts'
import { checkImages } from './image-checks.ts'
import { builtImage } from './image.ts'
import { releasedExecutable, run } from './programs.ts'
import { checkUnits } from './unit-checks.ts'

// Runs the released executable under systemd and in the container images. An argument selects checks by name.

const [filter = '', stage] = process.argv.slice(2)
const list = new Checklist('deployment:check', filter)

if (process.getuid?.() !== 0) {
  console.log('skipped all checks, because containers need root\n0 passed, 0 failed, 1 skipped')
} else if (stage === undefined) {
  console.log(`Synod ${run([releasedExecutable(), 'version']).replaceAll('\n', ', ')}`)
  // These need the network. The checks then run without it, and none of their processes or mounts can outlive them.
  installed('kubeadm')
  builtImage('synod')
  builtImage('etcd')
  const again = [process.execPath, ...process.execArgv, import.meta.filename, filter, 'isolated']
  const namespaces = ['--net', '--pid', '--mount-proc', '--kill-child']
  process.exitCode = spawnSync('unshare', [...namespaces, ...again], { stdio: 'inherit' }).status ?? 1
} else {
  // Process 1 ignores the signals that it does not handle.
  process.on('SIGINT', () => process.exit(130))
  run(['ip', 'link', 'set', 'lo', 'up'])
  await checkUnits(list)
  await checkImages(list)
  process.exitCode = list.finish()
}
