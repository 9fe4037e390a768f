/** When a change reaches the disks of a cluster: before it is acknowledged, within a second, or never. */
export const FSYNC_MODES = ['always', 'everysec', 'no'] as const
export type FsyncMode = (typeof FSYNC_MODES)[number]
