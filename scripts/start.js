import { fileURLToPath } from 'node:url'

// `npm start`: runs `synod cluster dev` in this process. It is JavaScript, so that any supported Node.js can run it.

const launcher = new URL('../packages/server/bin/synod.js', import.meta.url)

/**
 * npm forwards SIGTERM only to the shell that runs this script. On Debian and Ubuntu that shell then exits, and would
 * leave the cluster running. `exec` would prevent that, but cmd.exe lacks it.
 */
function stopWithParent() {
  const parent = process.ppid

  const timer = setInterval(() => {
    if (process.ppid === parent) return

    clearInterval(timer)
    process.kill(process.pid, 'SIGTERM')
  }, 100)
  timer.unref()
}

stopWithParent()

// The cluster starts its members with the program that `argv` names.
process.argv.splice(1, 1, fileURLToPath(launcher), 'cluster', 'dev')
await import(launcher.href)
