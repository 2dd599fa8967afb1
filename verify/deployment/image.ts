import { cpSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../scripts/release/artifacts.ts'
import { cached } from '../cache.ts'
import { debianBase, debianHost } from './debian.ts'
import { releasedExecutable, run } from './programs.ts'

// Builds images, such as those of packaging/Containerfile, without a registry, and runs them without a container engine.

export interface Image {
  /** The folder with the image's files. */
  readonly root: string
  readonly config: {
    readonly User: string
    readonly Env: readonly string[]
    readonly WorkingDir: string
    readonly Entrypoint: readonly string[] | null
    readonly Cmd: readonly string[] | null
    readonly Healthcheck?: { readonly Test: readonly string[] }
  }
}

const containerfile = join(root, 'packaging/Containerfile')

function buildah(storage: string): string[] {
  return ['buildah', `--root=${storage}/layers`, `--runroot=${storage}/run`, '--storage-driver=overlay']
}

/** Runs a script in which "$@" is buildah. Its mounts disappear when it ends. */
function script(storage: string, text: string, variables: Readonly<Record<string, string>>): string {
  const environment = Object.entries(variables).map((pair) => pair.join('='))
  return run(['env', ...environment, 'unshare', '--mount', 'sh', '-ec', text, 'sh', ...buildah(storage)])
}

/** Adds a stand-in for the registry's image `name` to the storage: Debian, plus the files in the folder `extras`. */
export function addBaseImage(storage: string, name: string, extras = ''): void {
  const commit = `
    container=$("$@" from scratch)
    files=$("$@" mount $container)
    cp --archive "$TREE/." "$files"
    [ -z "$EXTRAS" ] || cp --archive "$EXTRAS/." "$files"
    "$@" config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin $container
    "$@" commit --quiet --rm --format docker $container $NAME`
  script(storage, commit, { NAME: name, TREE: debianBase(), EXTRAS: extras })
}

/** Runs `buildah build` with these arguments, and writes the image into `folder`, from which `imageIn` reads it. */
export function buildImage(storage: string, tag: string, args: readonly string[], folder: string): void {
  const options = ['--isolation=chroot', '--format=docker', '--layers', '--pull-never', `--tag=${tag}`]
  run(['unshare', '--mount', ...buildah(storage), 'build', ...options, ...args])
  unpack(storage, tag, folder)
}

export function imageIn(folder: string): Image {
  const { Docker } = JSON.parse(readFileSync(join(folder, 'image.json'), 'utf8')) as { Docker: Pick<Image, 'config'> }
  return { root: join(folder, 'root'), config: Docker.config }
}

/** Builds one of the Containerfile's images. The released executable replaces the stage that would compile it. */
export function builtImage(target: 'synod' | 'etcd' = 'synod'): Image {
  const executable = releasedExecutable()
  const text = readFileSync(containerfile, 'utf8')
  const inputs = [text, statSync(executable).mtimeMs]
  const image = cached(`deployment/image-${target}`, inputs, (folder) => {
    // Both images share the storage, which is emptied when their inputs change.
    const base = 'docker.io/library/debian:bookworm-slim'
    const storage = cached('deployment/storage', inputs, (empty) => addBaseImage(empty, base))

    // This folder stands in for every stage and image from which the Containerfile copies.
    const standIns = join(folder, 'stand-ins')
    const add = (from: string, to: string): void => cpSync(from, join(standIns, to), { preserveTimestamps: true })
    add(executable, 'out/bin/synod')
    add(join(root, 'LICENSE'), 'out/share/doc/synod/LICENSE')
    if (target === 'etcd') add(join(debianHost(), 'usr/bin/etcdctl'), 'usr/local/bin/etcdctl')

    const contexts = new Set(text.match(/(?<=^COPY --from=)\S+/gm))
    const options = [
      ...[...contexts].map((name) => `--build-context=${name}=${standIns}`),
      `--file=${containerfile}`,
      `--target=${target}`,
    ]
    buildImage(storage, target, [...options, standIns], folder)
    rmSync(standIns, { recursive: true })
  })

  return imageIn(image)
}

function unpack(storage: string, NAME: string, FOLDER: string): void {
  const copy = `
    container=$("$@" from --pull-never localhost/$NAME)
    files=$("$@" mount $container)
    cp --archive "$files" "$FOLDER/root"
    "$@" inspect --type image localhost/$NAME >"$FOLDER/image.json"
    "$@" rm $container`
  script(storage, copy, { NAME, FOLDER })
}

/** The fields have the meaning that they have in a Kubernetes container. */
export interface Container {
  readonly command?: readonly string[] | undefined
  readonly args?: readonly string[] | undefined
  readonly env?: Readonly<Record<string, string>>
  /** `UID:GID`, in place of the image's. */
  readonly user?: string
  readonly hostname?: string
  readonly mounts?: readonly { readonly source: string; readonly target: string; readonly readOnly?: boolean }[]
}

/**
 * Returns the command that runs a container: as process 1, without capabilities, and with a read-only root. It shares
 * the caller's network namespace. Stop it through `containerPid`: unless it runs as root, it outlives bubblewrap.
 */
export function containerCommand({ root: files, config }: Image, container: Container): string[] {
  const { command, args, env = {}, user = config.User, hostname = 'container', mounts = [] } = container

  // The root is read-only in the container, so create the mount points first.
  for (const { source, target } of mounts) {
    const isDirectory = statSync(source).isDirectory()
    mkdirSync(join(files, target, isDirectory ? '' : '..'), { recursive: true })
    if (!isDirectory) writeFileSync(join(files, target), '', { flag: 'a' })
  }

  const [uid, gid = '0'] = user.split(':')
  return [
    ['bwrap', '--die-with-parent', '--unshare-pid', '--as-pid-1', '--unshare-uts', '--hostname', hostname],
    ['--ro-bind', files, '/', '--proc', '/proc', '--dev', '/dev', '--chdir', config.WorkingDir || '/'],
    ...mounts.map(({ source, target, readOnly }) => [readOnly === true ? '--ro-bind' : '--bind', source, target]),
    ['/usr/bin/setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'],
    ['--inh-caps=-all', '--bounding-set=-all', '/usr/bin/env', '--ignore-environment', `HOSTNAME=${hostname}`],
    [...config.Env, ...Object.entries(env).map((pair) => pair.join('='))],
    command ?? config.Entrypoint ?? [],
    args ?? (command === undefined ? config.Cmd : undefined) ?? [],
  ].flat()
}

/** Returns the container's main process, unless it has not started or has ended. bubblewrap forwards no signals. */
export function containerPid(bubblewrap: number): number | undefined {
  return Number.parseInt(readFileSync(`/proc/${bubblewrap}/task/${bubblewrap}/children`, 'utf8'), 10) || undefined
}
