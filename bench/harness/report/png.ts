/** Renders SVG as PNG with resvg and the DejaVu fonts, both from bench/peers. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT, loadPeer } from '../common/peers.ts';

interface Library {
  initWasm(code: Uint8Array): Promise<void>;
  readonly Resvg: new (svg: string, options: object) => { render(): { asPng(): Uint8Array } };
}

const readPeerFile = (file: string): Buffer =>
  readFileSync(path.join(ROOT, 'bench/peers/node_modules', file));

/** resvg refuses a second initialization. */
let initialized: Promise<void> | undefined;

/** Returns the PNG, at twice the SVG's size for dense screens. Throws if the peers are missing. */
export async function rasterize(svg: string): Promise<Uint8Array> {
  const resvg = loadPeer<Library>('@resvg/resvg-wasm');
  await (initialized ??= resvg.initWasm(readPeerFile('@resvg/resvg-wasm/index_bg.wasm')));
  const fontBuffers = ['DejaVuSans.ttf', 'DejaVuSans-Bold.ttf'].map((name) =>
    readPeerFile(`dejavu-fonts-ttf/ttf/${name}`),
  );
  const font = { fontBuffers, defaultFontFamily: 'DejaVu Sans', loadSystemFonts: false };
  return new resvg.Resvg(svg, { fitTo: { mode: 'zoom', value: 2 }, font }).render().asPng();
}
