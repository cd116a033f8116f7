package funcs

import (
	"errors"
	"fmt"
	"math/big"
	"net/netip"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/gocty"
)

// cidrFunc builds a function that takes a CIDR network and the named integer parameters.
func cidrFunc(numbers []string, fn func(netip.Prefix, []int64) (string, error)) function.Function {
	params := StringParams("network")
	for _, name := range numbers {
		params = append(params, function.Parameter{Name: name, Type: cty.Number})
	}
	return WithReturnType(cty.String, params, func(args []cty.Value) (cty.Value, error) {
		network, err := netip.ParsePrefix(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, `it is not a network like "10.0.0.0/8"`)
		}
		given := make([]int64, len(numbers))
		for i := range given {
			if gocty.FromCtyValue(args[i+1], &given[i]) != nil {
				return cty.NilVal, function.NewArgErrorf(i+1, "it is not a whole number")
			}
		}
		text, err := fn(network.Masked(), given)
		if err != nil {
			return cty.NilVal, err
		}
		return cty.StringVal(text), nil
	})
}

// cidrHost returns address number n[0] of a network. A negative number counts from the end.
func cidrHost(network netip.Prefix, n []int64) (string, error) {
	bits := network.Addr().BitLen() - network.Bits()
	size := new(big.Int).Lsh(big.NewInt(1), uint(bits))
	host := big.NewInt(n[0])
	if host.Sign() < 0 {
		host.Add(size, host)
	}
	if host.Sign() < 0 || host.Cmp(size) >= 0 {
		return "", function.NewArgErrorf(1, "the network has no address of this number")
	}
	return addToAddress(network.Addr(), host).String(), nil
}

// cidrSubnet extends the network's prefix by n[0] bits, and returns subnet number n[1].
func cidrSubnet(network netip.Prefix, n []int64) (string, error) {
	length := int64(network.Bits()) + n[0]
	if n[0] < 0 || length > int64(network.Addr().BitLen()) {
		return "", function.NewArgErrorf(1, "the network cannot be cut so small")
	}
	if number := big.NewInt(n[1]); n[1] < 0 || number.BitLen() > int(n[0]) {
		return "", function.NewArgErrorf(2, "there is no subnet of this number")
	}
	start := new(big.Int).Lsh(big.NewInt(n[1]), uint(network.Addr().BitLen()-int(length)))
	return netip.PrefixFrom(addToAddress(network.Addr(), start), int(length)).String(), nil
}

// cidrNetmask returns the mask of an IPv4 network in dotted notation.
func cidrNetmask(network netip.Prefix, _ []int64) (string, error) {
	if !network.Addr().Is4() {
		return "", function.NewArgError(0, errors.New("only an IPv4 network has a netmask"))
	}
	mask := ^uint32(0) << (32 - network.Bits())
	return fmt.Sprintf("%d.%d.%d.%d", mask>>24, mask>>16&255, mask>>8&255, mask&255), nil
}

func addToAddress(addr netip.Addr, by *big.Int) netip.Addr {
	raw := addr.AsSlice()
	sum := new(big.Int).Add(new(big.Int).SetBytes(raw), by)
	out, _ := netip.AddrFromSlice(sum.FillBytes(raw))
	return out
}

// cidrSubnetsFunc allocates consecutive subnets of the given sizes within a network.
var cidrSubnetsFunc = function.New(&function.Spec{
	Params:   StringParams("prefix"),
	VarParam: &function.Parameter{Name: "bits", Type: cty.Number},
	Type:     function.StaticReturnType(cty.List(cty.String)),
	Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
		network, err := netip.ParsePrefix(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, "it is not a network, like \"10.0.0.0/8\"")
		}
		network = network.Masked()
		next := network.Addr()
		var subnets []cty.Value
		for i, arg := range args[1:] {
			bits, exact := arg.AsBigFloat().Int64()
			length := int64(network.Bits()) + bits
			if exact != big.Exact || bits < 0 || length > int64(next.BitLen()) {
				return cty.NilVal, function.NewArgErrorf(i+1, "the network cannot be cut so small")
			}
			size := new(big.Int).Lsh(big.NewInt(1), uint(next.BitLen())-uint(length))
			start := new(big.Int).SetBytes(next.AsSlice())
			if over := new(big.Int).Mod(start, size); over.Sign() != 0 { // align the subnet to its size
				start.Add(start, new(big.Int).Sub(size, over))
			}
			raw := start.Bytes()
			first, ok := netip.AddrFromSlice(start.FillBytes(make([]byte, max(len(raw), next.BitLen()/8))))
			if !ok || !network.Contains(first) {
				return cty.NilVal, function.NewArgErrorf(i+1, "there is no room left in the network for one of this size")
			}
			subnets = append(subnets, cty.StringVal(netip.PrefixFrom(first, int(length)).String()))
			last := new(big.Int).Add(start, size)
			if raw = last.Bytes(); len(raw) > next.BitLen()/8 {
				if i+2 < len(args) {
					return cty.NilVal, function.NewArgErrorf(i+2, "there is no room left in the network for one of this size")
				}
				break
			}
			next, _ = netip.AddrFromSlice(last.FillBytes(make([]byte, next.BitLen()/8)))
		}
		if len(subnets) == 0 {
			return cty.ListValEmpty(cty.String), nil
		}
		return cty.ListVal(subnets), nil
	},
})
