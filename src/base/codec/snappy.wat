;; Decodes the elements of a raw Snappy chunk; chunk_decoders.ts has the format.
;; After a change, run `REWRITE=1 npx vitest run test/unit/base/codec/snappy` to assemble it.
(module
  (memory (export "memory") 10 10)

  ;; Decodes the input [$in, $inEnd) to [$out, $outEnd). Returns 1 if the elements are valid and fill
  ;; the output exactly, else 0. It may read and write up to 32 bytes after either range.
  (func (export "decode")
    (param $in i32) (param $inEnd i32) (param $out i32) (param $outEnd i32) (result i32)
    (local $outStart i32) (local $head i32) (local $kind i32) (local $length i32)
    (local $lengthBytes i32) (local $isShort i32) (local $offset i32) (local $from i32) (local $i i32)
    (local.set $outStart (local.get $out))
    (block $damaged
      (loop $element
        (if (i32.ge_u (local.get $in) (local.get $inEnd))
          (then
            (return (i32.and
              (i32.eq (local.get $in) (local.get $inEnd))
              (i32.eq (local.get $out) (local.get $outEnd))))))
        ;; The tag and the three bytes after it.
        (local.set $head (i32.load (local.get $in)))
        (local.set $in (i32.add (local.get $in) (i32.const 1)))
        (local.set $kind (i32.and (local.get $head) (i32.const 3)))
        (local.set $length
          (i32.add (i32.and (i32.shr_u (local.get $head) (i32.const 2)) (i32.const 63)) (i32.const 1)))

        (if (i32.eqz (local.get $kind))
          (then ;; A literal.
            (if (i32.gt_u (local.get $length) (i32.const 60))
              (then
                (local.set $lengthBytes (i32.sub (local.get $length) (i32.const 60)))
                (local.set $length (i32.and
                  (i32.load (local.get $in))
                  (i32.shr_u (i32.const -1)
                    (i32.sub (i32.const 32) (i32.shl (local.get $lengthBytes) (i32.const 3))))))
                ;; The sums below must not overflow.
                (br_if $damaged (i32.ge_u (local.get $length) (local.get $outEnd)))
                (local.set $length (i32.add (local.get $length) (i32.const 1)))
                (local.set $in (i32.add (local.get $in) (local.get $lengthBytes)))))
            (local.set $from (local.get $in))
            (local.set $in (i32.add (local.get $in) (local.get $length)))
            (br_if $damaged (i32.gt_u (local.get $in) (local.get $inEnd)))
            ;; The input never overlaps the output, so any distant offset will do.
            (local.set $offset (i32.const -1)))
          (else ;; A copy. Kinds 1 and 2 alternate unpredictably, so no branch tells them apart.
            (local.set $isShort (i32.eq (local.get $kind) (i32.const 1)))
            (local.set $length (select
              (i32.add (i32.and (i32.shr_u (local.get $head) (i32.const 2)) (i32.const 7)) (i32.const 4))
              (local.get $length)
              (local.get $isShort)))
            (local.set $offset (select
              (i32.or
                (i32.and (i32.shr_u (local.get $head) (i32.const 8)) (i32.const 0xff))
                (i32.shl (i32.and (local.get $head) (i32.const 0xe0)) (i32.const 3)))
              (i32.and (i32.shr_u (local.get $head) (i32.const 8)) (i32.const 0xffff))
              (local.get $isShort)))
            (if (i32.eq (local.get $kind) (i32.const 3))
              (then
                (local.set $offset (i32.load (local.get $in)))
                (local.set $in (i32.add (local.get $in) (i32.const 1)))))
            (local.set $in (i32.add (local.get $in) (local.get $kind)))
            ;; An offset of 0 wraps around, and so fails too.
            (br_if $damaged (i32.ge_u
              (i32.sub (local.get $offset) (i32.const 1))
              (i32.sub (local.get $out) (local.get $outStart))))
            (local.set $from (i32.sub (local.get $out) (local.get $offset)))))

        (br_if $damaged (i32.gt_u (local.get $length) (i32.sub (local.get $outEnd) (local.get $out))))
        (if (i32.ge_u (local.get $offset) (i32.const 16))
          (then ;; Most elements end within 32 bytes. Later output replaces the surplus.
            (v128.store (local.get $out) (v128.load (local.get $from)))
            (v128.store offset=16 (local.get $out) (v128.load offset=16 (local.get $from)))
            (if (i32.gt_u (local.get $length) (i32.const 32))
              (then
                (local.set $i (i32.const 32))
                (loop $sixteen
                  (v128.store
                    (i32.add (local.get $out) (local.get $i))
                    (v128.load (i32.add (local.get $from) (local.get $i))))
                  (local.set $i (i32.add (local.get $i) (i32.const 16)))
                  (br_if $sixteen (i32.lt_u (local.get $i) (local.get $length)))))))
          (else ;; The copy repeats bytes that it writes itself.
            (local.set $i (i32.const 0))
            (loop $byte
              (i32.store8
                (i32.add (local.get $out) (local.get $i))
                (i32.load8_u (i32.add (local.get $from) (local.get $i))))
              (local.set $i (i32.add (local.get $i) (i32.const 1)))
              (br_if $byte (i32.lt_u (local.get $i) (local.get $length))))))
        (local.set $out (i32.add (local.get $out) (local.get $length)))
        (br $element)))
    (i32.const 0)))
